package etcddisk

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// spill stores one entry, and is then unavailable.
type spill struct{ object []byte }

func (s *spill) Spill(_ context.Context, e *wal.Entry) (wal.Ref, error) {
	if s.object != nil {
		return wal.Ref{}, errors.New("unavailable")
	}
	s.object = wal.Encode(nil, e)
	return wal.NewRef("spilled", s.object), nil
}

func (s *spill) Resolve(context.Context, wal.Ref) ([]byte, error) { return s.object, nil }

// The member is killed with all entries only in its raft log.
func TestReadAKilledMember(t *testing.T) {
	etcd, ctx, objects := stores.StartEtcd(t, 1, stores.EtcdOptions{Args: []string{"--backend-batch-interval=1h"}}), t.Context(), &spill{}
	cli := etcd.Client(t)
	var want [][]byte
	begin := func(n int) *etcdfence.Term {
		shard := etcdfence.Open(cli, "shop", n, etcdfence.Options{Spill: objects, MaxInline: 400, LeaseTTL: time.Minute})
		_, err := shard.SetClaim(ctx, etcdfence.Claim{}, string(s3segments.Owner{ID: "owner", Generation: 1}.Encode()))
		must(t, errors.Join(err, shard.Initialize(ctx, etcdfence.Sealed{})))
		term, err := shard.Campaign(ctx, etcdfence.Candidate{NodeID: "a", Address: "127.0.0.1:1"}, wal.Position{})
		must(t, err)
		t.Cleanup(func() { _ = term.Close() }) // its lease may be gone
		return term
	}
	term, other := begin(0), begin(1)
	fenced := other.Tail().Next(wal.KindEffects, other.Epoch(), 0, []byte("fenced"))
	_, err := cli.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision("/redoubt/shop/shards/0001/leader"), "=", 1)).
		Then(clientv3.OpPut(fmt.Sprintf("/redoubt/shop/shards/0001/log/%020d", fenced.Seq), string(wal.Encode(nil, fenced)))).Commit()
	must(t, err)
	for _, size := range []int{10, 1000, 1000, 10} { // inline, spilled, in pieces, inline
		payload := make([]byte, size)
		_, _ = rand.Read(payload)
		e := term.Tail().Next(wal.KindEffects, term.Epoch(), 0, payload)
		e.Level, want = level.Pieces, append(want, payload)
		must(t, term.Append(ctx, e))
	}
	etcd.Kill(0)
	dir, temp := filepath.Join(etcd.SaveData(), "m0"), t.TempDir()
	etcd.Restart(0) // the terms would wait for it when they close
	etcd.WaitReady(0)
	before, err := os.ReadFile(database(dir))
	must(t, err)

	d := Read(ctx, dir, temp)
	if d.Error != "" || len(d.Heads) != 2 || d.Heads[1].End != other.Tail() {
		t.Fatalf("%+v", d)
	}
	h := d.Heads[0]
	t.Logf("committed up to %v of %v", h.Committed, h.End)
	if h.Cluster != "shop" || h.Owner != "owner" || h.End != term.Tail() || h.Committed.Seq < h.End.Seq-1 {
		t.Fatalf("%+v, want the log up to %v", h, term.Tail())
	}
	for i, encoded := range h.Entries[len(h.Entries)-len(want):] {
		e, err := wal.Decode(encoded)
		must(t, err)
		if e, err = wal.Resolve(ctx, e, objects); err != nil || !bytes.Equal(e.Payload, want[i]) {
			t.Errorf("entry %d: %+v, %v", i, e, err)
		}
	}
	if after, err := os.ReadFile(database(dir)); !bytes.Equal(before, after) || bytes.Contains(before, want[3]) {
		t.Errorf("the database was changed, or had the last entry: %v", err)
	}

	must(t, os.RemoveAll(filepath.Join(dir, "member", "wal")))
	meta := before[: 2*os.Getpagesize() : 2*os.Getpagesize()]
	for name, db := range map[string][]byte{"no raft log": before, "empty": nil, "truncated": meta, "overwritten": append(meta, bytes.Repeat([]byte{0xab}, len(before))...)} {
		must(t, os.WriteFile(database(dir), db, 0o600))
		if d := Read(ctx, dir, temp); d.Error == "" {
			t.Errorf("%s: %+v", name, d)
		}
	}
	if left, err := os.ReadDir(temp); len(left) > 0 {
		t.Errorf("copies are left: %v, %v", left, err)
	}
}
