package main

import (
	"context"
	"slices"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// runSingle measures the servers whose writes go to one disk once.
func (b *bencher) runSingle(ctx context.Context, h *testenv.Program, c config, t *table) error {
	b.say("starting the servers of one etcd member")
	var files *testenv.TLS
	if slices.Contains(b.ops, opGetTLS) {
		files = testenv.NewTLS(h)
	}
	etcd := stores.StartEtcd(h, 1, stores.EtcdOptions{})
	var servers []*server
	for _, r := range references {
		servers = append(servers, r.startPlain(h, files), r.startAlways(h))
	}
	if !c.redisOnly {
		servers = append(servers, startRedoubtDev(h, c.redoubt, files != nil))
	}
	if !c.redisOnly && slices.ContainsFunc(b.ops, forwards) {
		servers = append(servers, startRedoubtPair(h, c.redoubt, etcd, c.nodeFlags)...)
	}
	if slices.Contains(b.ops, opBullMQ) {
		b.bullMQ = findBullMQ(h)
	}
	return b.runSet(ctx, h, etcd, servers, b.cases(), t)
}

// runThree measures those whose writes go to three disks.
func (b *bencher) runThree(ctx context.Context, h *testenv.Program, c config, t *table) error {
	var extra []string
	if slices.Contains(b.ops, opSet) {
		extra = append(extra, opTrio)
	}
	cases := slices.DeleteFunc(b.cases(extra...), func(k benchCase) bool { return k.Op == opGetTLS || k.Op == opBullMQ || forwards(k.Op) })
	if len(cases) == 0 {
		return nil
	}
	b.say("starting the servers of three etcd members")
	etcd := stores.StartEtcd(h, 3, stores.EtcdOptions{})
	var servers []*server
	for _, r := range references {
		servers = append(servers, r.startPlain(h, nil), r.startAlways(h), r.startWait(h))
	}
	if !c.redisOnly {
		servers = append(servers, startRedoubtNode(h, c.redoubt, etcd, c.nodeFlags...))
	}
	return b.runSet(ctx, h, etcd, servers, cases, t)
}

func (b *bencher) runSet(ctx context.Context, h *testenv.Program, etcd *stores.Etcd, servers []*server, cases []benchCase, t *table) error {
	for _, s := range servers {
		if err := b.fill(ctx, s); err != nil {
			return err
		}
	}
	sync, closeSync, err := syncProbe(h.TempDir())
	if err != nil {
		return err
	}
	defer closeSync()
	cli := etcd.Client(h)
	txn, err := txnProbe(ctx, cli)
	if err != nil {
		return err
	}
	probes := []*probe{sync, putProbe(cli), txn}
	for i, k := range cases {
		b.say("%s: load %d of %d", t.title, i+1, len(cases))
		var all []contestant
		for _, s := range servers {
			if competes(s, k) {
				all = append(all, b.on(s, k))
			}
		}
		if k == (benchCase{opSet, 1, 1}) {
			for _, p := range probes {
				all = append(all, contestant{p.name, p.run})
			}
		}
		results, err := b.measure(ctx, k, all)
		if err != nil {
			return err
		}
		t.add(k, all, results)
	}
	return nil
}

// forwards reports whether an operation measures the forwarded path.
func forwards(op string) bool { return op == opGetForwarded || op == opSetForwarded }

// competes leaves out what says nothing: durability does not affect reads, redis-benchmark cannot WAIT, and a single
// reference server does not write to three disks. The pair of nodes is only for the forwarded path.
func competes(s *server, c benchCase) bool {
	setup, isReference := setupOf(s.name)
	if !isReference {
		return forwards(c.Op) == (s.name == redoubtDirect || s.name == redoubtForwarded)
	}
	switch c.Op {
	case opMix:
		return true
	case opTrio:
		return setup == withReplicas
	case opGet, opGetTLS, opGetForwarded:
		return setup == inMemoryOnly
	case opSetForwarded:
		return setup == withFsync
	}
	return setup != withReplicas
}
