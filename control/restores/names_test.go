package restores

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/jobs/restore"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/test/logtest"
)

// logObjects are those of a test's log.
type logObjects struct {
	Objects
	log *logtest.Log
}

func (o logObjects) Open(context.Context, string, []string) (*s3segments.Store, *keyring.Keys, error) {
	return o.log.Store, o.log.Keys.In(o.log.Store), nil
}

// startEncrypted returns the service of an encrypted cluster whose primary does not respond, and a basis with a pattern.
func startEncrypted(t *testing.T) (*Service, Cluster, wire.RestoreBasis) {
	w := logtest.New(t)
	w.Encrypt()
	s := &Service{
		Etcd: w.Etcd, Store: store.Attach(w.Etcd, store.Options{}), Objects: logObjects{log: w}, Logger: slog.New(slog.DiscardHandler),
		Dial: func(context.Context, string, int, string) (net.Conn, error) { return nil, errors.New("no primary") },
	}
	b := wire.RestoreBasis{ID: "a", Checksum: "c", Planned: time.Unix(1, 0), Request: wire.RestoreRequest{AtSeq: 1, Match: []string{"patient:ann"}}}
	return s, Cluster{Name: logtest.Cluster, MasterKeys: []string{"the log's"}}, b
}

func storedText(t *testing.T, s *Service) (text string) {
	t.Helper()
	resp, err := s.Etcd.Get(t.Context(), "/redoubt-control/", clientv3.WithPrefix())
	logtest.Must(t, err)
	for _, kv := range resp.Kvs {
		text += string(kv.Value)
	}
	return text
}

func TestJobNamesNoKeyInClearText(t *testing.T) {
	s, c, b := startEncrypted(t)
	started, err := s.Start(t.Context(), c, "me", b)
	logtest.Must(t, err)
	if text := storedText(t, s); strings.Contains(text, "patient") || !slices.Equal(started.Basis.Request.Match, b.Request.Match) {
		t.Errorf("the reply has %q, and etcd %s", started.Basis.Request.Match, text)
	}

	// The cluster reports its own copy of the basis, and then the attempt ends.
	result := restore.Result{Status: restore.Status{State: restore.Finished, Steps: 1, Skipped: 1}}
	result.SkippedKeys = restore.Keys{Count: 1, Examples: []restore.Key{{Name: "patient:ann"}}}
	skipped := s.hideSkipped(t.Context(), c, b.ID, &result.SkippedKeys)
	j, err := s.changeJob(t.Context(), c, func(j *job) error {
		j.advance(nil, &wire.Restore{Basis: b, State: wire.RestoreStopped})
		j.conclude(result, skipped, nil)
		return nil
	})
	logtest.Must(t, err)
	if text := storedText(t, s); strings.Contains(text, "patient") {
		t.Errorf("etcd has %s", text)
	}

	basis, err := s.decodeBasis(t.Context(), c, j)
	if err != nil || !slices.Equal(basis.Request.Match, b.Request.Match) {
		t.Errorf("the plan is made for %q: %v", basis.Request.Match, err)
	}
	shown := s.withNames(t.Context(), c, j, j.Restore)
	if !slices.Equal(shown.Basis.Request.Match, b.Request.Match) || !slices.Equal(shown.SkippedKeys.Examples, []wire.RestoreKey{{Name: "patient:ann"}}) {
		t.Errorf("the API shows %+v", shown)
	}
}

func TestJobStaysReadableForAnOlderControlPlane(t *testing.T) {
	s, c, b := startEncrypted(t)
	lease, err := s.Etcd.Grant(t.Context(), 600)
	logtest.Must(t, err)
	for key, value := range map[string]string{"/redoubt-control/leader/old": "old", "/redoubt-control/restorers/old": "live-restores"} {
		_, err := s.Etcd.Put(t.Context(), key, value, clientv3.WithLease(lease.ID))
		logtest.Must(t, err)
	}
	_, err = s.Start(t.Context(), c, "me", b)
	if text := storedText(t, s); err != nil || !strings.Contains(text, `"match":["patient:ann"]`) {
		t.Errorf("etcd has %s: %v", text, err)
	}
}
