package golden

import (
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// Etcd is the etcd of a dev's folder, without the dev.
type Etcd struct {
	*clientv3.Client
	URL  string
	stop func()
}

// OpenEtcd serves the etcd/ of a folder that no dev runs on.
func OpenEtcd(t testenv.TB, dir string) *Etcd {
	t.Helper()
	free := []url.URL{{Scheme: "http", Host: "127.0.0.1:0"}}
	c := embed.NewConfig()
	c.Name, c.Dir, c.LogLevel = "dev", filepath.Join(dir, "etcd"), "fatal"
	c.ListenPeerUrls, c.AdvertisePeerUrls, c.ListenClientUrls, c.AdvertiseClientUrls = free, free, free, free
	c.InitialCluster = "dev=" + free[0].String()
	server, err := embed.StartEtcd(c)
	if err != nil {
		t.Fatalf("open the etcd of %s: %v", dir, err)
	}
	e := &Etcd{URL: "http://" + server.Clients[0].Addr().String(), stop: server.Close}
	t.Cleanup(e.Close)
	select {
	case <-server.Server.ReadyNotify():
	case <-time.After(patience):
		t.Fatalf("the etcd of %s is not ready after %v", dir, patience)
	}
	e.Client = v3client.New(server.Server)
	return e
}

// Close ends it.
func (e *Etcd) Close() {
	if e.stop != nil {
		if e.Client != nil {
			_ = e.Client.Close() // has no connection
		}
		e.stop()
		e.stop = nil
	}
}

// assigned is where the control plane says which host runs which node.
const assigned = "/redoubt-control/assigned/"

// MovePorts gives the nodes of further clusters ports of today's machine: firstPort and
// the next ones, as StartLaptop gives them to the hosts. It is all that is changed in a
// folder before it is opened. None is a port that a node had: by its port one tells whether
// an endpoint is today's.
func MovePorts(t testenv.TB, dir string) (firstPort int) {
	t.Helper()
	e := OpenEtcd(t, dir)
	defer e.Close()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	r, err := e.Get(ctx, assigned, clientv3.WithPrefix())
	if err != nil {
		t.Fatalf("read which nodes there are: %v", err)
	}
	var had []int
	nodes := make([]map[string]any, len(r.Kvs))
	for i, kv := range r.Kvs {
		var port struct{ Port int }
		if err := errors.Join(json.Unmarshal(kv.Value, &nodes[i]), json.Unmarshal(kv.Value, &port)); err != nil {
			t.Fatalf("%s is %s: %v", kv.Key, kv.Value, err)
		}
		had = append(had, port.Port)
	}
	for firstPort == 0 || slices.ContainsFunc(had, func(port int) bool { return port >= firstPort && port < firstPort+3*hostPorts }) {
		firstPort = Ports(t)
	}
	taken := map[int]int{}
	for i, kv := range r.Kvs {
		host, _, _ := strings.Cut(strings.TrimPrefix(string(kv.Key), assigned), "/")
		zone, a := slices.Index([]string{"laptop-a", "laptop-b", "laptop-c"}, host), nodes[i]
		if zone < 0 || taken[zone] == hostPorts {
			t.Fatalf("%s is %s: want at most %d nodes on a host", kv.Key, kv.Value, hostPorts)
		}
		a["port"] = firstPort + zone*hostPorts + taken[zone]
		taken[zone]++
		moved, err := json.Marshal(a)
		if err != nil {
			t.Fatalf("%v", err)
		}
		if _, err := e.Put(ctx, string(kv.Key), string(moved)); err != nil {
			t.Fatalf("%v", err)
		}
	}
	if len(r.Kvs) == 0 {
		t.Fatalf("no node is assigned below %s in %s", assigned, dir)
	}
	return firstPort
}
