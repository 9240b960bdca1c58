package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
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
		"one client", "2 | one client | Redoubt", "40 | 2,000 a second | Valkey 9.1, `WAITAOF`", "Redoubt | 1 | 20", faults[0].name + " | Redoubt",
		"Redoubt | " + sustainCases[0].String(), "Redoubt | " + sustainCases[2].String(),
	} {
		if !regexp.MustCompile(regexp.QuoteMeta("\n| "+row+" | ") + `[0.]*[1-9]`).MatchString(out.String()) {
			t.Errorf("no result for %q in\n%s", row, &out)
		}
	}

	readme, err := os.ReadFile(filepath.Join(testenv.Root(t), "README.md"))
	check(t, err)
	filled, err := fillPage(string(readme), out.String()+"\n## Run\n\nToday.\n")
	check(t, err)
	if got, want := strings.Count(filled, "\n|"), strings.Count(string(readme), "\n|"); got != want {
		t.Errorf("the README has %d lines of tables after filling, want %d:\n%s", got, want, filled)
	}
}

// TestWorkloadsReadStoredKeys runs redis-benchmark with TLS and a login, before and after the keys are stored.
func TestWorkloadsReadStoredKeys(t *testing.T) {
	ctx, valkey := testContext(t), startSecureValkey(t)
	b := &bencher{options: options{keys: 100, size: 64}, benchmark: testenv.Tool(t, "redis-benchmark")}
	reads := slices.DeleteFunc(b.workloads(), func(w workload) bool { return w.writes > 0 || w.sidecar || w.leastEach > 0 })

	const requests = 16
	for _, w := range reads {
		if _, err := b.runWorkload(ctx, w, valkey, requests); !errors.Is(err, errMissingKeys) {
			t.Errorf("%s on an empty server: %v, want %v", w.name, err, errMissingKeys)
		}
	}

	check(t, b.storeValues(ctx, valkey))
	for _, w := range reads {
		if got, err := b.runWorkload(ctx, w, valkey, requests); err != nil || got.Ops <= 0 {
			t.Errorf("%s: %+v, %v", w.name, got, err)
		}
	}
}

func TestCalibrateWorkload(t *testing.T) {
	const rate, handshakes = 50_000, 0.1 // a second; in seconds
	server := contestant{"x", func(_ context.Context, n int) (sample, error) {
		return sample{Requests: n, Ops: float64(n) / (handshakes + float64(n)/rate)}, nil
	}}
	b := &bencher{options: options{seconds: 1}}

	got, err := b.calibrateWorkload(t.Context(), workload{load: load{clients: 50, pipeline: 1}}, server)
	if err != nil || got < rate*3/4 || got > rate {
		t.Errorf("%d requests, %v, want nearly %d", got, err, rate)
	}
	got, err = b.calibrateWorkload(t.Context(), workload{load: load{clients: 1000, pipeline: 1}, leastEach: 100}, server)
	if err != nil || got != 100_000 {
		t.Errorf("%d requests of many clients, %v, want 100000", got, err)
	}
}
