package preflight

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/kmsstub"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestRun(t *testing.T) {
	testenv.NeedsPrograms(t)
	s3, kms := stores.StartVersityGW(t), kmsstub.Start(t)
	kms.Use(t)
	open := StoreAt(s3segments.Config{URL: s3.URL("prod"), Endpoint: s3.Endpoint, Region: s3.Region, PathStyle: true, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey, Attempts: 3})
	store, err := open(t.Context(), "shop")
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	inUse, next, denied := keytest.File(t), keytest.File(t), kms.NewKey()
	gone := next + ".gone"
	kms.Refuse(denied, "AccessDeniedException")
	ring := keyring.New(keytest.Open(t, inUse), store, "shop").Shard(1)
	if err := ring.Advance(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	run := func(keys ...string) fleet.PreflightResult {
		return Run(t.Context(), fleet.Preflight{Cluster: "shop", Shards: []int{1}, Keys: keys, NewKey: len(keys) > 0, Timeout: time.Minute}, open)
	}
	for _, keys := range [][]string{nil, {inUse}, {next, gone, inUse}, {kms.NewKey(), inUse}} {
		if got := run(keys...); got != (fleet.PreflightResult{KeyID: keytest.Open(t, keys[:min(1, len(keys))]...).ID()}) {
			t.Errorf("%q: %+v", keys, got)
		}
	}
	for want, keys := range map[string][]string{
		"no such file":        {gone, inUse},
		"not a regular file":  {"file:" + t.TempDir(), inUse},
		"allow kms:Encrypt":   {denied, inUse},
		"a former key's file": {next, gone},
	} {
		if got := run(keys...); !strings.Contains(got.KeyError, want) {
			t.Errorf("%q: %+v, want %q", keys, got, want)
		}
	}
	if all, err := ring.Objects(t.Context()); len(all) != 1 {
		t.Errorf("the bucket has the data keys %v, %v", all, err)
	}
	s3.Kill()
	if got := run(); !strings.Contains(got.Outage, "the bucket is unavailable") || got.KeyError != "" {
		t.Errorf("without the bucket: %+v", got)
	}
}

func TestRunFindsAGapThatAStartWouldHit(t *testing.T) {
	testenv.NeedsPrograms(t)
	s3 := stores.StartVersityGW(t)
	open := StoreAt(s3segments.Config{URL: s3.URL("prod"), Endpoint: s3.Endpoint, Region: s3.Region, PathStyle: true, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey})
	store, err := open(t.Context(), "shop")
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()

	// The check reads neither segments nor a snapshot's data, so any content will do.
	put := func(key, body string) {
		t.Helper()
		if err := store.Put(t.Context(), key, []byte(body), s3segments.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	putSegment := func(first, last int) {
		put(fmt.Sprintf("%s%020d-%020d-1.seg", bucketkeys.Segments(1), first, last), "x")
	}
	putSnapshot := func(name string, seq uint64, engine int) {
		sum := strings.Repeat("0", 64)
		file := snapshot.File{Key: "snapshots/" + name + "/0001.rdb", Size: 1, SHA256: sum}
		manifest, err := json.Marshal(&snapshot.Manifest{
			Format: snapshot.ManifestFormat, Name: name, Cluster: "shop", Engine: engine, VerifiedAt: time.Now(),
			Shards: []snapshot.Shard{{Shard: 1, Position: snapshot.Position{Seq: seq, Epoch: 1}, RDB: file, Digest: sum}},
		})
		if err != nil {
			t.Fatal(err)
		}
		put(file.Key, "x")
		put("snapshots/"+name+"/manifest.json", string(manifest))
	}
	check := func(when string, sealed uint64, wantLoss string) {
		t.Helper()
		p := fleet.Preflight{Cluster: "shop", Shards: []int{1}, Timeout: testenv.Patience, Sealed: map[int]uint64{1: sealed}, LogTimeout: testenv.Patience}
		got := Run(t.Context(), p, open)
		if !got.LogChecked || got.Outage != "" || (got.Loss == "") != (wantLoss == "") || !strings.Contains(got.Loss, wantLoss) {
			t.Errorf("%s: %+v, want the loss %q", when, got, wantLoss)
		}
	}

	check("a new shard", 0, "")
	putSegment(1, 4)
	putSegment(8, 9)
	check("a later segment has arrived early, as in a standby", 4, "")
	check("a middle segment is gone", 9, "entries 5 to 7 of shard 1 are missing")
	putSnapshot("before", 4, snapshot.Engine)
	check("a snapshot ends before the gap", 9, "entries 5 to 7 of shard 1 are missing")
	putSnapshot("after", 7, snapshot.Engine)
	check("a snapshot covers the gap", 9, "")
	check("the last segment is gone", 12, "entries 10 to 12 of shard 1 are missing")
	putSnapshot("ahead", 20, snapshot.Engine)
	check("garbage collection has overtaken the request", 12, "")
	putSnapshot("newer", 30, snapshot.Engine+1)
	check("only a newer node can read the snapshot", 30, "")

	late := fleet.Preflight{Cluster: "shop", Timeout: testenv.Patience, Sealed: map[int]uint64{1: 9}}
	if got := Run(t.Context(), late, open); got.LogChecked || got.Outage == "" {
		t.Errorf("a check that has timed out: %+v", got)
	}
}
