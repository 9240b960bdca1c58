package backup_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/backup"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/test/badobjects"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// withBadObjects sends the requests of the worker and its children through a proxy that can fail single objects.
func (b *bench) withBadObjects() *badobjects.Transport {
	store, err := url.Parse(b.s3.Endpoint)
	must(b.t, err)
	next, forward := &http.Transport{}, httputil.NewSingleHostReverseProxy(store)
	bad := &badobjects.Transport{Next: next}
	forward.Transport = bad
	proxy := httptest.NewServer(forward)
	b.t.Cleanup(next.CloseIdleConnections)
	b.t.Cleanup(proxy.Close)
	b.config.Store.Endpoint, b.config.Args = proxy.URL, append(slices.Clone(b.args), "--store-endpoint", proxy.URL)
	b.Worker = backup.New(b.config)
	return bad
}

func manifestOf(folder, name string) string {
	return "/redoubt/" + folder + "/snapshots/" + name + "/manifest.json"
}

func (b *bench) says(code int, line, want string) {
	b.t.Helper()
	out := cluster.Expect(b.t, code, cluster.Command(b.config.Program, b.config.Env, append(strings.Fields(line), b.config.Args...)...))
	if !strings.Contains(out, want) {
		b.t.Errorf("%s: no %q in %q", line, want, out)
	}
}

func TestSnapshotWithAnUnreadableManifestIsRemoved(t *testing.T) {
	testenv.Extended(t)
	withOneAndTwoShards(t, func(t *testing.T, b *bench, shards int) {
		ctx, bad, s := t.Context(), b.withBadObjects(), b.resource("s")
		bad.Break(manifestOf("shop", "s"), badobjects.Archived)
		must(t, b.InitializeCluster(ctx, "copy", shards, s.Status.URIs, noProgress))

		t.Log("neither another resource nor a clean-up script removes it")
		replaced := s
		replaced.Status.Size++
		for _, other := range []reconcile.Snapshot{{Name: "s", Created: time.Now()}, replaced} {
			must(t, b.For(other).Remove(ctx, "shop", "s"))
		}
		b.says(1, "snapshot rm s --cluster shop", "add --force")
		b.wantObjects("snapshots/s/", true)
		must(t, b.For(s).Remove(ctx, "shop", "s"))
		b.wantObjects("snapshots/s/", false)

		t.Log("the only copy of a shard's data stays")
		bad.Break(manifestOf("copy", "restored"), badobjects.Archived)
		b.says(1, "snapshot rm restored --cluster copy", "is needed")
	})
}

func TestPurgeKeepsTheDataOfAnUnreadableManifest(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	b, ctx := newBench(t), t.Context()
	bad := b.withBadObjects()
	must(t, b.initialize("shop"))
	kept, deleting, intact := b.resource("kept"), b.resource("deleting"), b.resource("intact")
	b.resource("unmanaged")
	for _, name := range []string{"kept", "deleting", "unmanaged"} {
		bad.Break(manifestOf("shop", name), badobjects.Archived)
	}
	purge := func() (map[string][]string, error) {
		return b.For(kept, deleting, intact).Purge(ctx, "shop", []string{"kept", "intact"}, noProgress)
	}
	if _, err := purge(); !errors.Is(err, reconcile.ErrSnapshotUnreadable) { // it may be the final snapshot
		t.Fatalf("before the failure is recorded: %v", err)
	}
	kept.Status.Status = spec.Failed
	moved, err := purge()
	if must(t, err); len(moved["kept"]) != 1 || len(moved[reconcile.Unmanaged]) != 1 || b.objects("shop")() != 0 {
		t.Fatalf("moved %v", moved)
	}
	kept.Status.URIs, intact.Status.URIs = moved["kept"], moved["intact"]
	if _, err := b.Locate(ctx, kept); !errors.Is(err, reconcile.ErrSnapshotDamaged) || !strings.Contains(fmt.Sprint(err), "--snapshot-uris") {
		t.Errorf("the snapshot without its manifest: %v", err)
	}
	must(t, b.initialize("shop", kept.Status.URIs...))

	t.Log("the manifest of a deleted cluster's snapshot holds up neither a namesake nor its removal")
	bad.Break(manifestOf("_deleted/shop", "intact"), badobjects.Archived)
	namesake := b.resource("intact")
	_, err = b.For(namesake).Purge(ctx, "shop", []string{"intact"}, noProgress)
	must(t, err)
	b.wantIntact(true, namesake)
	archived := b.objects("_deleted")
	for i, s := range []reconcile.Snapshot{namesake, intact, kept} {
		if must(t, b.For(s).Remove(ctx, "shop", s.Name)); archived() != []int{4, 2, 1}[i] {
			t.Errorf("%d files are left after removal %d", archived(), i)
		}
	}
}

func TestSnapshotOfADeletedClusterIsVerifiedAndCopied(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	b := newBench(t)
	must(t, b.initialize("shop"))
	moved, err := b.For(b.resource("final")).Purge(t.Context(), "shop", []string{"final"}, noProgress)
	must(t, err)
	b.says(0, "snapshot verify final --cluster shop", "final: ok")
	b.says(3, "snapshot verify final --cluster hop", "not found")
	b.says(0, "snapshot copy final --cluster shop --to-path-style --to-endpoint "+b.s3.Endpoint+" --to "+b.s3.URL("kept"), "Copied")

	file := b.s3.ObjectPath("redoubt/_deleted/shop/snapshots/final/0000.rdb")
	content, err := os.ReadFile(file)
	must(t, err)
	content[len(content)/2] ^= 1
	must(t, os.WriteFile(file, content, 0o600))
	b.says(3, "snapshot verify final --cluster shop", "damaged")
	if err := b.initialize("shop", moved["final"]...); !errors.Is(err, reconcile.ErrPermanent) {
		t.Errorf("a restore from the damaged file: %v", err)
	}
}
