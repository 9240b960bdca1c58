// Package servertest has the fixtures that the tests of a server's packages share.
package servertest

import (
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/test/clocktest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Quiet discards its records.
var Quiet = slog.New(slog.DiscardHandler)

// NewHome returns the directory of a machine whose certificates were issued at the given time.
func NewHome(t *testing.T, issued time.Time) (home.Dir, home.State, home.Authorities) {
	dir := home.Dir(t.TempDir())
	lock, err := dir.Lock()
	must(t, err)
	t.Cleanup(func() { lock.Close() })
	self := roster.Machine{ID: "one", Name: "a", AZ: "a", Address: "127.0.0.1", EtcdPort: testenv.FreePorts(t, 3)}
	state := home.State{Self: self, View: roster.View{Generation: 1, Machines: []roster.Machine{self}}, Shared: home.Shared{Store: "s3://bucket/prod"}}
	cas, err := home.NewAuthorities(issued.AddDate(-2, 0, 0))
	must(t, err)
	_, err = dir.Renew(state, cas, clocktest.New(time.Until(issued)).Ask(0), false)
	must(t, errors.Join(err, dir.WriteAuthorities(cas, home.Authorities{}), dir.SaveSecrets(home.Secrets{Authorities: cas}), dir.Save(state)))
	return dir, state, cas
}

// Voters returns a view in which each of the named machines is a voter.
func Voters(generation int, names string) roster.View {
	v := roster.View{Generation: generation}
	for i, name := range strings.Fields(names) {
		m := roster.Machine{ID: name, Name: name, Address: "127.0.0.1", EtcdPort: 3 * i}
		v.Machines, v.Members = append(v.Machines, m), append(v.Members, roster.Member{ID: uint64(i + 1), RaftURL: m.RaftURL()})
	}
	return v
}

// Answering returns a survey that the named machines have answered.
func Answering(names string) roster.Survey {
	s := roster.Survey{Statuses: map[string]roster.Status{}}
	for name := range strings.FieldsSeq(names) {
		s.Statuses[name] = roster.Status{}
	}
	return s
}

// NewKeyFile returns a random master key.
func NewKeyFile(t *testing.T) masterkey.File {
	f, err := masterkey.NewFile()
	must(t, err)
	return f
}

// BucketAhead refuses every request, and has a clock that is ahead by a duration.
func BucketAhead(t *testing.T, by time.Duration) founding.Bucket {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Date", time.Now().Add(by).UTC().Format(http.TimeFormat))
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(server.Close)
	bucket, err := founding.Open(t.Context(), s3segments.Config{URL: "s3://bucket/prod", Endpoint: server.URL, PathStyle: true, AccessKey: "key", SecretKey: "secret", Attempts: 1})
	must(t, err)
	t.Cleanup(func() { bucket.Close() })
	return bucket
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
