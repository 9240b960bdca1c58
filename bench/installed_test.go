package main

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/test/stores"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// TestMain lets the test binary stand in for the program where that starts itself.
func TestMain(m *testing.M) {
	if os.Getenv(roleVar) != "" {
		main()
		return
	}
	m.Run()
}

func TestLayersFlag(t *testing.T) {
	for list, valid := range map[string]bool{allLayers.String(): true, "encryption,tls": true, "replies,relay": false, "etcd-roles": false, "tls,tls": false, "ssl": false} {
		if c, err := parseFlags([]string{"-layers", list}, io.Discard); (err == nil) != valid || valid && c.layers.String() != list {
			t.Errorf("%s: got %v, %v", list, c.layers, err)
		}
	}
}

func TestLayersTakeEffect(t *testing.T) {
	testenv.Exhaustive(t)
	for _, on := range []layers{{layerRelay}, allLayers} {
		ctx, bin, s := testContext(t), testenv.Redoubt(t), startStack(t, on, 1, stores.EtcdOptions{})
		node := s.startNode(t, bin, s.etcd.Endpoints(), stores.StartVersityGW(t), "--lease-ttl", "30s")
		waitWritable(t, node)
		front, etcd := s.entrance(t, bin, node), s.etcd.Client(t)
		auth, err := etcd.AuthStatus(ctx)
		check(t, err)
		_, err = front.login.do(ctx, front.addr, "SET", "key", "visible")
		check(t, err)
		stored, err := etcd.Get(ctx, "/redoubt/", clientv3.WithPrefix())
		check(t, err)
		resumes, err := front.login.do(ctx, front.addr, "CONFIG", "GET", "resume-connections")
		check(t, err)
		for layer, found := range map[string]bool{
			layerTLS:        login{password: s.password}.probeWrite(ctx, front.addr) != nil,
			layerPassword:   login{tls: front.login.tls}.probeWrite(ctx, front.addr) != nil,
			layerRelay:      front.front != node.front,
			layerReplies:    resumes.List[1].String() == "yes",
			layerEncryption: !strings.Contains(fmt.Sprint(stored.Kvs), "visible"),
			layerEtcdTLS:    strings.HasPrefix(s.etcd.Endpoints()[0], "https:"),
			layerEtcdRoles:  auth.Enabled,
		} {
			if found != on.has(layer) {
				t.Errorf("with %v, %s is in effect: %t", on, layer, found)
			}
		}
	}
}

// TestInstalled runs the measurements of an installation, small.
func TestInstalled(t *testing.T) {
	testenv.Exhaustive(t)
	c, err := parseFlags(strings.Fields("-ops layers,installed,"+strings.Join(networkOps, ",")+" -rounds 1 -seconds 0.02 -requests 20 -keys 100 -clients 2 -pipelines 1 -repeat 0"), io.Discard)
	check(t, err)
	var out strings.Builder
	check(t, run(t.Context(), c, &out, t.Output()))
	for _, row := range []string{
		"SET | 2 | 1 | none", "SET | 2 | 1 | + etcd-roles", "`GET` of 1 MB, sidecar | 2", "`GET` on a new connection | 8", "Redoubt, sidecar",
		"2 | one client | Redoubt", "40 | 2,000 a second | Valkey 9.1, `WAITAOF`", "Redoubt | 1 | 20", faults[0].name + " | Redoubt",
		"Redoubt | " + sustainCases[0].String(), "Redoubt | " + sustainCases[2].String(),
	} {
		if !regexp.MustCompile(regexp.QuoteMeta("\n| "+row+" | ") + `[0.]*[1-9]`).MatchString(out.String()) {
			t.Errorf("no result for %q in\n%s", row, &out)
		}
	}
}
