package api_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// follow opens a stream of the cluster shop, and returns what waits for its last line.
func (c caller) follow(query string) (last func() string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), testenv.Patience)
	c.t.Cleanup(cancel)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.a.URL+"/v1/clusters/shop/changes?"+query, nil)
	if err != nil {
		c.t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+c.token)
	resp, err := c.a.HTTP.Do(req)
	if err != nil || resp.StatusCode != http.StatusOK {
		c.t.Fatal(resp, err)
	}
	c.t.Cleanup(func() { resp.Body.Close() })
	return func() string {
		b, err := io.ReadAll(resp.Body)
		if err != nil {
			c.t.Fatalf("the stream does not end: %v", err)
		}
		lines := slices.Collect(strings.Lines(string(b)))
		return lines[len(lines)-1]
	}
}

func (c caller) operator() (other caller, revoke func()) {
	made := parsed[wire.CreatedToken](c.t, c.do(201, `POST tokens {"role":"operate"}`))
	return caller{c.t, c.a, string(made.Secret)}, func() { c.do(204, "DELETE tokens/"+made.ID) }
}

func TestStreamEndsWithItsRight(t *testing.T) {
	admin, stop := audited(t)
	const create = `POST clusters {"name":"shop","node_memory":"1GiB","acl_name":"open-access"}`
	admin.do(201, create)
	caller{t, admin.a, admin.a.Tokens[wire.Read]}.do(403, "GET clusters/shop/changes?once=true")
	ends := func(line, why string) {
		t.Helper()
		if note := parsed[wire.StreamNote](t, line); !note.End || note.Resume == "" || note.Error == nil || note.Error.Type != why {
			t.Errorf("want %s: %s", why, line)
		}
	}
	other, revoke := admin.operator()
	revoked, deleted := other.follow("match=user:*"), admin.follow("")
	revoke()
	ends(revoked(), wire.ProblemUnauthenticated)
	if _, err := admin.a.Etcd.Delete(t.Context(), "/redoubt-control/clusters/shop"); err != nil {
		t.Fatal(err)
	}
	admin.do(201, create) // another one of its name
	ends(deleted(), wire.ProblemNotFound)
	stopped := admin.follow("")
	var got []string
	for _, line := range stop() {
		if e := parsed[audit.Event](t, line); strings.HasPrefix(e.Action, "cluster.changes") && e.Cluster == "shop" && e.Actor != "" {
			got = append(got, fmt.Sprintf("%s %s %s%s", e.Action, e.Outcome, string(e.Changes["match"].To), e.Reason))
		}
	}
	ends(stopped(), wire.ProblemBusy)
	for _, want := range []string{"cluster.changes denied", `cluster.changes ok ["user:*"]`, "cluster.changes-end ok the token has expired or was revoked; 1 changes"} {
		if !strings.Contains(strings.Join(got, "\n"), want) {
			t.Errorf("no %q in %q", want, got)
		}
	}
}

func TestStreamsAreBounded(t *testing.T) {
	admin, shop := twoTeams(t)
	const once = "GET clusters/shop/changes?once=true"
	for _, query := range []string{"&mach=a", "&db=-1", "&values", "&from=soon", "&once=true", "&match=a;b", strings.Repeat("&match=a", 33)} {
		shop.do(400, once+query)
	}
	for range api.MaxStreams / api.MaxStreamsOfToken {
		shop.do(200, once)
		other, _ := admin.operator()
		for range api.MaxStreamsOfToken {
			other.follow("")
		}
		other.do(503, once)
	}
	shop.do(503, once)
	shop.do(200, "GET clusters/shop")
}

func TestStreamIsChargedForWhatItHolds(t *testing.T) {
	admin, _ := twoTeams(t)
	admin.do(200, `PATCH clusters/shop {"version":1,"node_memory":"8GiB"}`)
	const once = "GET clusters/shop/changes?once=true&values=true"
	admin.do(200, once)
	admin.do(503, once+"&match=crowded")

	refused, ended := admin.do(413, once+"&match=large"), admin.follow("values=true&match=growing")()
	for _, want := range []string{wire.ProblemTooLarge, "needs 1.75 GiB", "changes-memory is 1GiB", "`redoubt server set --changes-memory 3GiB`"} {
		if !strings.Contains(refused, want) || !strings.Contains(ended, want) {
			t.Errorf("no %q in %s or in %s", want, refused, ended)
		}
	}
	if note := parsed[wire.StreamNote](t, ended); !note.End || note.Resume == "" {
		t.Errorf("no position to resume from: %s", ended)
	}
}

func TestStreamOfManyShards(t *testing.T) {
	admin, _ := twoTeams(t)
	admin.do(201, `POST clusters {"name":"wide","node_memory":"1GiB","acl_name":"open-access","num_shards":2}`)
	const once = "GET clusters/wide/changes?once=true"
	admin.do(200, once+"&values=true")
	admin.do(200, once+"&snapshot=true")
	var position []string
	for shard := range 500 {
		position = append(position, fmt.Sprintf("%d%%3A1234567890-1234567890-0123456789abcdef", shard))
	}
	admin.do(200, once+"&from="+strings.Join(position, "%2C"))
}

func FuzzChangeOptions(f *testing.F) {
	f.Add("from=-10m&match=a*&db=3&values=true")
	f.Fuzz(func(t *testing.T, query string) {
		o, err := api.ChangeOptions(query, time.Unix(1e9, 0))
		if err == nil && (len(o.Match) > 32 || slices.ContainsFunc(o.DBs, func(n int) bool { return n < 0 })) {
			t.Errorf("%q: %+v", query, o)
		}
	})
}
