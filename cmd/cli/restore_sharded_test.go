package cli

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/jobs/restore"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestRestoreHistoryAndChangesOnShards(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	l, ctx := startLaptopWith(t, nil), t.Context()
	l.cli("cluster", "create", "shop", "--node-memory", "128MiB", "--acl-name", "open-access", "--num-shards", "2", "--num-replicas-per-shard", "0", "--tls-enabled=false", "--wait")
	shop := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{l.cluster("shop").endpoint()}})
	defer shop.Close()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	expect := func(want string) {
		t.Helper()
		if got := shop.Get(ctx, "a").Val() + "," + shop.Get(ctx, "b").Val(); got != want {
			t.Fatalf("a and b are %s, want %s", got, want)
		}
	}
	find := func(pattern, text string) string {
		t.Helper()
		m := regexp.MustCompile(pattern).FindStringSubmatch(text)
		if m == nil {
			t.Fatalf("no %s in:\n%s", pattern, text)
		}
		return m[1]
	}
	for i, key := range []string{"a", "b", "a"} { // a is on shard 1, b on shard 0
		must(shop.Set(ctx, key, fmt.Sprint("v", i), 0).Err())
	}
	must(shop.ForEachMaster(ctx, func(ctx context.Context, c *redis.Client) error { return c.FlushAll(ctx).Err() }))
	operator, reader, direct := l.tenant("operate", "shop"), l.tenant("read-data", "shop"), l.directAccess()
	operator.run(exit.OK, "2 keys: b, a", "restore", "--before-flush", "--dry-run")
	expect(",")

	// The control plane begins a restore and stops at the second shard. The command finishes it directly.
	second, err := shop.MasterForKey(ctx, "a")
	must(err)
	must(second.SetRange(ctx, "{a}ballast", int64(freeMemory(t, second)), "x").Err())
	operator.run(exit.Failed, "Raise maxmemory", "restore", "--before-flush", "--yes")
	if s := operator.status(); s.State != restore.Unfinished || s.Created != 1 || s.Steps != 2 {
		t.Fatalf("at maxmemory: %+v", s)
	}
	must(second.Del(ctx, "{a}ballast").Err())
	undo := find(`before this restore is --at-seq (0:\d+,1:\d+)\.`, direct("restore", "--resume"))
	expect("v2,v1")
	operator.run(exit.OK, "2 deleted", "restore", "--at-seq", undo, "--exact", "--match", "[ab]", "--yes")
	expect(",")

	l.cli("cluster", "update", "shop", "--num-shards", "1", "--wait")
	shop = redis.NewClusterClient(shop.Options())
	defer shop.Close()
	first := find(`\s(1:\d+)\s.*SET a v0`, reader.run(exit.OK, "RESTORE a", "history", "a"))
	operator.run(exit.OK, "1 created", "restore", "--at-seq", first, "--match", "a", "--yes")
	expect("v0,")
	direct("restore", "--before-flush", "--overwrite", "--yes")
	expect("v2,v1")
	operator.run(exit.Usage, "SHARD:ENTRY", "restore", "--at-seq", "2", "--yes")

	if got, want := reader.run(exit.OK, "", "history", "a", "--json"), direct("history", "a", "--json"); got != want || strings.Count(got, "\n") != 7 {
		t.Errorf("the history with a token:\n%swithout:\n%s", got, want)
	}
	if got := l.countHistoryPages("a"); got != 7 {
		t.Errorf("the history has %d pages of one change", got)
	}
	stream := []string{"changes", "--from", "oldest", "--once", "--match", "[ab]", "--values", "--json", "--position-file", t.TempDir() + "/position"}
	if got := reader.run(exit.OK, `"shard":1`, stream...); strings.Count(got, `"SET"`) != 3 {
		t.Errorf("the changes:\n%s", got)
	}
	must(shop.Set(ctx, "a", "last", 0).Err())
	if got := reader.run(exit.OK, "last", stream...); strings.Count(got, "\n") != 1 {
		t.Errorf("after the stored position:\n%s", got)
	}
}

// countHistoryPages pages back through a key's history as the console does, one change at a time.
func (l *laptop) countHistoryPages(key string) (pages int) {
	api, roots := l.ready().API, x509.NewCertPool()
	if ca, err := os.ReadFile(api.CAFile); !roots.AppendCertsFromPEM(ca) {
		l.t.Fatalf("no CA: %v", err)
	}
	browser := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}
	token := strings.TrimSpace(l.cli("token", "create", "--role", "read-data"))
	for before := ""; pages < 100; pages++ {
		req, _ := http.NewRequestWithContext(l.t.Context(), http.MethodGet, api.URL+"/v1/clusters/shop/history?last=1&key="+key+before, nil)
		req.Header.Set("Authorization", "Bearer "+token)
		resp, err := browser.Do(req)
		if err != nil {
			l.t.Fatal(err)
		}
		var line struct{ Position string }
		for lines := json.NewDecoder(resp.Body); err == nil; { // only the change has a position
			err = lines.Decode(&line)
		}
		if resp.Body.Close(); line.Position == "" {
			break
		}
		before = "&before=" + line.Position
	}
	return pages
}
