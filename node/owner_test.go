package node

import (
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/dev/objectserver"
	"github.com/redoubtdb/redoubt/s3segments"
)

// overwriting is a service that does not know If-None-Match.
type overwriting struct{ http.RoundTripper }

func (o overwriting) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := o.RoundTripper.RoundTrip(r)
	if err == nil && resp.StatusCode == http.StatusPreconditionFailed {
		_ = resp.Body.Close() // only read from
		resp.StatusCode, resp.Body, resp.ContentLength = http.StatusOK, http.NoBody, 0
		resp.Header.Set("Etag", "e")
	}
	return resp, err
}

// No shard begins on a service that writes over objects. One that is there goes on, and the log says what
// is the matter.
func TestServiceThatWritesOver(t *testing.T) {
	t.Parallel()
	server, err := objectserver.Start(t.Context(), objectserver.Config{
		Dir: t.TempDir(), Addr: "127.0.0.1:0", Bucket: "test", AccessKey: "key", SecretKey: "secret",
	})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	// create is what a node does first, and what it logs.
	create := func(transport http.RoundTripper) (string, error) {
		store, err := s3segments.OpenStore(t.Context(), s3segments.Config{
			URL: "s3://test/p", Cluster: "c", Endpoint: server.URL(), PathStyle: true, AccessKey: "key", SecretKey: "secret", Transport: transport,
		})
		if err != nil {
			t.Fatal(err)
		}
		defer store.Close()
		var log strings.Builder
		n, err := New(Config{
			Cluster: "writes-over", NodeID: "n1", AZ: "a", Listen: "127.0.0.1:0", Etcd: etcd, Store: store, LeaseTTL: longLease,
			Logger: slog.New(slog.NewTextHandler(&log, nil)),
		})
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		err = n.createShard(t.Context())
		return log.String(), err
	}
	good, bad := &http.Transport{}, overwriting{&http.Transport{}}
	if _, err := create(bad); !errors.Is(err, s3segments.ErrNoConditions) {
		t.Errorf("a new shard: %v", err)
	}
	if _, err := create(good); err != nil {
		t.Fatal(err)
	}
	if log, err := create(bad); err != nil || !strings.Contains(log, "If-None-Match") {
		t.Errorf("one that was there: %v\n%s", err, log)
	}
}
