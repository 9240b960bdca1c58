package controlstate

import (
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/namespace"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/stores"
)

var longAgo = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// world is a bucket, a master key and an etcd server.
type world struct {
	t      *testing.T
	server *stores.Etcd
	s3     *stores.S3
	keys   *masterkey.Keys
	sites  int
}

func newWorld(t *testing.T) *world {
	t.Parallel()
	return &world{t: t, server: stores.StartEtcd(t, 1, stores.EtcdOptions{}), s3: stores.StartVersityGW(t), keys: keytest.Open(t, keytest.File(t))}
}

// site is one process with its etcd.
type site struct {
	*Backup
	*world
	before atomic.Pointer[func(*http.Request) error] // runs before each request to the bucket
}

// empty returns a site whose etcd is a new namespace.
func (w *world) empty() *site {
	w.sites++
	etcd := w.server.Client(w.t)
	etcd.KV = namespace.NewKV(etcd.KV, fmt.Sprintf("/site-%d", w.sites))
	return w.on(etcd)
}

func (w *world) on(etcd *clientv3.Client) *site {
	s := &site{world: w}
	var err error
	s.Backup, err = Open(w.t.Context(), Config{Etcd: etcd, Keys: w.keys, Store: s3segments.Config{
		URL: w.s3.URL("prod"), Endpoint: w.s3.Endpoint, PathStyle: true, Region: w.s3.Region,
		AccessKey: w.s3.AccessKey, SecretKey: w.s3.SecretKey, Attempts: 1, Transport: s,
	}})
	must(w.t, err)
	w.t.Cleanup(s.Close)
	return s
}

func (s *site) RoundTrip(r *http.Request) (*http.Response, error) {
	if before := s.before.Load(); before != nil {
		if err := (*before)(r); err != nil {
			return nil, err
		}
	}
	return http.DefaultTransport.RoundTrip(r)
}

var errInjected = errors.New("injected failure")

func (s *site) intercept(before func(*http.Request) error) { s.before.Store(&before) }

// beforeUpload runs do before the next upload.
func (s *site) beforeUpload(do func() error) {
	s.intercept(func(r *http.Request) error {
		if r.Method != http.MethodPut {
			return nil
		}
		s.before.Store(nil)
		return do()
	})
}

// clone returns a site with a backup of this one's etcd.
func (s *site) clone() *site {
	c := s.empty()
	must(s.t, marker{}.commitAll(s.t.Context(), c.etcd, difference(nil, s.dump())))
	if m := s.get(markerKey); m != "" {
		c.put(markerKey, m)
	}
	return c
}

// dump returns all keys but the marker.
func (s *site) dump() values {
	v := values{}
	_, err := v.read(s.t.Context(), s.etcd, []string{"/"})
	must(s.t, err)
	delete(v, markerKey)
	return v
}

func (s *site) do(op clientv3.Op) clientv3.OpResponse {
	s.t.Helper()
	resp, err := s.etcd.Do(s.t.Context(), op)
	must(s.t, err)
	return resp
}

func (s *site) put(key, value string) { s.do(clientv3.OpPut(key, value)) }
func (s *site) delete(prefix string)  { s.do(clientv3.OpDelete(prefix, clientv3.WithPrefix())) }

func (s *site) get(key string) string {
	if kvs := s.do(clientv3.OpGet(key)).Get().Kvs; len(kvs) > 0 {
		return string(kvs[0].Value)
	}
	return ""
}

func stamped(at time.Time) string { return encode(wire.Resource[int]{Created: at, Updated: at}) }

// addCluster stores an available cluster with a user, a node and a log.
func (s *site) addCluster(name string, created time.Time) {
	c := spec.NewCluster(name)
	c.ACLName = "app"
	status := spec.ClusterStatus{Status: spec.Available, ObservedVersion: 1, Applied: map[string]time.Time{"acls/app": longAgo, "users/app": longAgo}}
	s.do(store.PutCluster(&wire.Resource[spec.Cluster]{Version: 1, Spec: c, Created: created, Status: []byte(encode(status))}))
	s.put(controlPrefix+"acls/app", stamped(longAgo))
	s.put(usersPrefix+"app", stamped(longAgo))
	s.put(assignedPrefix+"h1/"+name+"-1", fmt.Sprintf(`{"cluster":%q,"node":"%[1]s-1","goal":"run","generation":1,"etcd":{}}`, name))
	s.put(etcdkeys.Cluster(name)+"users/app", `{"rules":"on"}`)
	s.put(etcdkeys.Cluster(name)+"shards/0000/sealed", "{}")
}

func (s *site) mustSave() {
	s.t.Helper()
	must(s.t, s.Save(s.t.Context()))
}

func (s *site) mustRecover() *Report {
	s.t.Helper()
	r, err := s.Restore(s.t.Context())
	must(s.t, err)
	must(s.t, s.Finish(s.t.Context()))
	s.wantCondition(Current)
	return r
}

func (s *site) wantCondition(want Condition) {
	s.t.Helper()
	if got, err := s.Condition(s.t.Context()); got != want {
		s.t.Fatalf("condition %q, %v; want %s", got, err, want)
	}
}

// wantHalted requires a condition in which nothing is saved.
func (s *site) wantHalted(want Condition) {
	s.t.Helper()
	s.wantCondition(want)
	if err := s.Save(s.t.Context()); !errors.Is(err, ErrHalted) {
		s.t.Fatalf("Save with an etcd that is %s: %v", want, err)
	}
}

// saved returns the keys of the newest generation.
func (s *site) saved() values {
	found, err := s.survey(s.t.Context())
	must(s.t, err)
	return found.saved.Keys
}
