package etcdfence

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
)

func TestSpace(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		name     string
		space    Space
		appended int64
		left     int64
		short    bool
	}{
		{"an etcd that does not tell its quota", Space{InUse: 100 * mib}, 1 << 40, math.MaxInt64, false},
		{"hardly used", Space{InUse: 8 * mib, Quota: 64 * mib}, 0, 24 * mib, false},
		{"appended to since", Space{InUse: 8 * mib, Quota: 64 * mib}, 20 * mib, 4 * mib, false},
		{"more than half used", Space{InUse: 32 * mib, Quota: 64 * mib}, 0, 12 * mib, true},
		{"what is kept free", Space{InUse: 57 * mib, Quota: 64 * mib}, 0, 0, true},
		{"alarm", Space{InUse: 8 * mib, Quota: 64 * mib, Full: true}, 0, 0, true},
	} {
		if left := c.space.Left(c.appended); left != c.left || c.space.Short() != c.short || (c.space.Remedy() != "") != c.short {
			t.Errorf("%s: left %d, want %d; short %t, do %q", c.name, left, c.left, c.space.Short(), c.space.Remedy())
		}
	}
}

// TestQuotaIsNotReached: who appends no more than Space says does not take etcd to its quota, and a
// trim makes room again. When others take etcd there the term is told, and outlives it.
func TestQuotaIsNotReached(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	members := stores.StartEtcd(t, 1, stores.EtcdOptions{QuotaBytes: 48 << 20, Args: []string{"--unsafe-no-fsync"}})
	e := newEnvWith(t, members.Client(t))
	e.opts.HeadLimit, e.opts.CompactEvery = 1<<30, DefaultCompactEvery
	s := e.init(Sealed{})
	s.tune.spaceEvery = spaceHurry
	term := e.campaign(s, "a", wal.Position{})
	heeded := func(bytes int64) bool { _, left := term.Space(); return left >= bytes }
	payload := strings.Repeat("x", 256<<10)
	known := func() {
		testenv.Eventually(t, testenv.Patience, "etcd's space to be known", func(context.Context) error {
			if sp, _ := term.Space(); sp.Quota == 0 {
				return errors.New("not yet")
			}
			return nil
		})
	}
	known()
	// The first payload compresses to a twentieth: thousands of small entries, then fewer large ones.
	for round, payload := range []string{payload, incompressible(len(payload)), incompressible(len(payload))} {
		testenv.Eventually(t, testenv.Patience, "room for the log", func(context.Context) error {
			if sp, left := term.Space(); left < 8<<20 {
				return fmt.Errorf("round %d: %d left of %+v", round, left, sp)
			}
			return nil
		})
		var tail wal.Position
		entries := 0
		for ; heeded(int64(len(payload))); entries++ {
			tail = e.append(term, payload)
		}
		if alarms, err := members.Alarms(e.ctx()); err != nil || len(alarms) > 0 || entries < 20 {
			t.Fatalf("round %d: after %d entries: %v, %v", round, entries, alarms, err)
		}
		e.ok(term.Trim(e.ctx(), Sealed{Seq: tail.Seq, Epoch: tail.Epoch, Chain: tail.Chain}))
	}
	var full error
	for i := 0; i < 1000 && full == nil; i++ { // somebody else does not heed it
		_, full = e.cli.Put(e.ctx(), fmt.Sprint("other/", i), payload)
	}
	testenv.Eventually(t, testenv.Patience, "the alarm to be seen", func(context.Context) error {
		if sp, left := term.Space(); !sp.Full || left != 0 || !strings.Contains(sp.Remedy(), "alarm disarm") {
			return fmt.Errorf("%+v, after %v", sp, full)
		}
		return nil
	})
	if !term.Valid() {
		t.Errorf("the term has ended: %v", term.Err())
	}
}

func TestConcerns(t *testing.T) {
	t.Parallel()
	for version, want := range map[string]bool{"3.4.37": true, "3.5.12": true, "3.5.13": false, "3.6.0": false, "4.0.0": false, "devel": false} {
		if tooOld(version) != want {
			t.Errorf("%s outdated: %t", version, !want)
		}
	}
	members := stores.StartEtcd(t, 1, stores.EtcdOptions{})
	cli := members.Client(t)
	e := newEnvWith(t, cli)
	s := e.init(Sealed{})
	put := func(keys ...string) {
		for _, k := range keys {
			if _, err := cli.Do(e.ctx(), clientv3.OpPut(k, "")); err != nil {
				t.Fatal(err)
			}
		}
	}
	put("/redoubt-control/hosts/h1", "/redoubt-server/lock")
	if all, err := s.Concerns(e.ctx()); err != nil || len(all) > 0 {
		t.Errorf("an etcd of its own: %q, %v", all, err)
	}
	put("/registry/pods/a", "/redoubt", "/redoubt-other/x", "zzz")
	if all, err := s.Concerns(e.ctx()); err != nil || len(all) != 1 || !strings.Contains(all[0], "4 keys of other programs") {
		t.Errorf("one that others use: %q, %v", all, err)
	}
}
