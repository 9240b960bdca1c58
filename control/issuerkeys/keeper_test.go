package issuerkeys

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/test/oidcstub"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestNextFetch(t *testing.T) {
	now := time.Now()
	fresh, failing := idtoken.Record{Fetched: now.Add(-time.Minute)}, idtoken.Record{Fetched: now, Error: "down"}
	for name, c := range map[string]struct {
		record     idtoken.Record
		sinceAsked time.Duration
		requested  bool
		want       time.Duration
	}{
		"never fetched":         {idtoken.Record{}, time.Hour, false, 0},
		"fresh":                 {fresh, time.Minute, false, refreshEvery - time.Minute},
		"requested":             {fresh, time.Minute, true, 0},
		"requested again":       {fresh, time.Second, true, askEvery - time.Second},
		"failing":               {failing, time.Second, false, retryEvery - time.Second},
		"under a wrong clock":   {idtoken.Record{Fetched: now.Add(time.Hour)}, time.Hour, false, 0},
		"due, but just fetched": {idtoken.Record{}, 0, false, askEvery},
	} {
		if got := nextFetch(c.record, c.sinceAsked, 1, c.requested, now); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
	if got := nextFetch(fresh, 0, askBurst, true, now); got != retryEvery {
		t.Errorf("after a series of requests: got %v", got)
	}
}

func TestOutcomes(t *testing.T) {
	keys, err := idtoken.ParseKeys([]byte(oidcstub.NewOffline(t, "").Keys()))
	must(t, err)
	start, issuer := time.Now(), idtoken.Issuer{URL: "https://a.example"}
	var r idtoken.Record
	step := func(after time.Duration, failure error, wantFetched, wantFailing time.Duration) {
		t.Helper()
		r = outcome{began: start.Add(after), keys: keys, err: failure}.applied(r, issuer)
		failingSince := start.Add(wantFailing)
		if failure == nil {
			failingSince = time.Time{}
		}
		if len(r.Keys) == 0 || r.Fetched.Sub(start) != wantFetched || !r.FailingSince.Equal(failingSince) || len(r.Error) > maxError {
			t.Errorf("after %v: %+v", after, r)
		}
	}

	step(0, nil, 0, 0)
	step(time.Minute, nil, 0, 0) // a request has brought nothing new
	step(refreshEvery, nil, refreshEvery, 0)
	step(6*time.Minute, errors.New("down"), refreshEvery, 6*time.Minute)
	step(7*time.Minute, errors.New(strings.Repeat("long", maxError)), refreshEvery, 6*time.Minute)
	step(8*time.Minute, nil, 8*time.Minute, 0)
}

// A node can write to its own cluster's keys.
func TestForgedCopyIsReplacedAndNotSpread(t *testing.T) {
	issuer := idtoken.Issuer{URL: "https://a.example"}
	id, static := issuer.ID(), idtoken.Issuer{URL: "https://b.example", Keys: []byte("{}")}
	record := idtoken.Record{URL: issuer.URL, Error: "down"}
	f := facts{records: map[string]string{id: encode(record), "unused": "{}"}, clusters: map[string]clusterFacts{
		"a": {issuers: []idtoken.Issuer{issuer, static}, copies: map[string]string{id: "forged"}, requests: []string{"any"}},
		"b": {issuers: []idtoken.Issuer{issuer}},
		"c": {copies: map[string]string{id: "left over"}},
	}}
	want := []write{
		{"", recordsPrefix + "unused", ""},
		{"a", copiesPrefix("a") + id, encode(record)},
		{"a", requestsPrefix("a") + "any", ""},
		{"b", copiesPrefix("b") + id, encode(record)},
		{"c", copiesPrefix("c") + id, ""},
	}
	if got := f.writes(map[string]idtoken.Record{id: record}); fmt.Sprint(got) != fmt.Sprint(want) || len(f.wanted()) != 1 {
		t.Errorf("got %v for the issuers %v", got, f.wanted())
	}
}

func TestKeeper(t *testing.T) {
	etcd, issuer := stores.StartEtcd(t, 1, stores.EtcdOptions{}).Client(t), oidcstub.Start(t)
	resources, err := store.Open(t.Context(), etcd, store.Options{})
	must(t, err)
	put := func(key, value string) {
		_, err := etcd.Put(t.Context(), key, value)
		must(t, err)
	}
	put("leader", "")
	leader := clientv3.Compare(clientv3.CreateRevision("leader"), ">", 0)

	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() {
		(&Keeper{Etcd: etcd, Store: resources, Leader: leader, Now: time.Now, Logger: slog.New(slog.DiscardHandler)}).Run(ctx)
	})

	source := idtoken.Issuer{URL: issuer.URL, CA: issuer.CA, KeepSeconds: 3600}
	await := func(what string, read func(context.Context) (map[string]idtoken.Record, error), holds func(idtoken.Record) bool) {
		t.Helper()
		// The audit would find every change within a minute, so this limit shows that the watches work.
		testenv.Eventually(t, auditEvery*3/4, what, func(ctx context.Context) error {
			records, err := read(ctx)
			if err == nil && !holds(records[source.ID()]) {
				err = fmt.Errorf("the records are %+v", records)
			}
			return err
		})
	}
	own := func(ctx context.Context) (map[string]idtoken.Record, error) { return Records(ctx, etcd) }
	copies := func(ctx context.Context) (map[string]idtoken.Record, error) { return RecordsOf(ctx, etcd, "standby") }
	hasKey := func(id string) func(idtoken.Record) bool {
		return func(r idtoken.Record) bool { return strings.Contains(string(r.Keys), `"kid":"`+id+`"`) }
	}

	// The user is inherited, so its issuer is not registered here.
	user, err := json.Marshal(map[string]any{"rules": "on", "oidc": idtoken.Trust{Issuer: source}})
	must(t, err)
	put(clustersPrefix+"standby", "{}")
	put(usersPrefix("standby")+"app", string(user))
	await("the first keys", copies, func(r idtoken.Record) bool { return hasKey("key")(r) && r.Expires.Sub(r.Fetched) == time.Hour })

	node := etcdfence.OpenCluster(etcd, "standby", etcdfence.Options{})
	issuer.RotateTo("next")
	must(t, node.RequestIssuerKeys(t.Context(), source.ID()))
	await("the rotated keys", copies, hasKey("next"))

	issuer.Away.Store(true)
	must(t, node.RequestIssuerKeys(t.Context(), source.ID()))
	await("an error that keeps the keys", copies, func(r idtoken.Record) bool { return strings.Contains(r.Error, "503") && hasKey("next")(r) })
	issuer.Away.Store(false)

	_, err = etcd.Delete(t.Context(), "/redoubt/standby/", clientv3.WithPrefix())
	must(t, err)
	await("the removal of unused keys", own, func(r idtoken.Record) bool { return r.URL == "" })
	must(t, node.RequestIssuerKeys(t.Context(), source.ID()))
	must(t, commit(t.Context(), etcd, leader, write{"standby", copiesPrefix("standby") + "late", "{}"}))
	left, err := etcd.Get(t.Context(), "/redoubt/standby/", clientv3.WithPrefix())
	if err != nil || left.Count > 0 {
		t.Errorf("a deleted cluster has keys again: %v, %v", left, err)
	}

	_, err = resources.Issuers.Create(t.Context(), "test", spec.Issuer{Name: "main", URL: issuer.URL, CA: issuer.CA})
	must(t, err)
	await("the keys of a registered issuer", own, hasKey("next"))

	_, err = etcd.Delete(t.Context(), "leader")
	must(t, err)
	if err := commit(t.Context(), etcd, leader, write{key: recordsPrefix + source.ID()}); !errors.Is(err, errDeposed) {
		t.Errorf("a deposed control plane writes: %v", err)
	}
}
