package api_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
)

// Keys and values of running nodes are tested in test/browser.
func TestDataRequestsAreCheckedAndAudited(t *testing.T) {
	admin, end := audited(t)
	admin.do(201, `POST clusters {"name":"shop","node_memory":"1GiB","acl_name":"open-access"}`)
	reader := caller{t, admin.a, admin.a.Tokens[wire.ReadData]}
	reader.do(200, "GET clusters/shop/history?key=%00%ff")
	reader.do(409, "GET clusters/shop/value?key=a")
	caller{t, admin.a, admin.a.Tokens[wire.Read]}.do(403, "GET clusters/shop/keys")
	for _, path := range []string{
		"value", "value?key=a&key=b", "value?key=a&db=-1", "value?key=%zz", "keys?type=json", "keys?pattern=a",
		"history", "history?key=a&last=0", "history?key=a&last=201", "history?key=a&since=soon", "history?key=a&before=3",
	} {
		reader.do(400, "GET clusters/shop/"+path)
	}
	var got []string
	for _, line := range end()[1:4] {
		e := parsed[audit.Event](t, line)
		got = append(got, fmt.Sprintf("%s %s %s %s", e.Cluster, e.Action, e.Outcome, string(e.Changes["key"].To)))
	}
	if want := []string{`shop cluster.history ok ["\\x00\\xff"]`, "shop cluster.value failed ", "shop cluster.keys denied "}; !slices.Equal(got, want) {
		t.Errorf("audited: %q", got)
	}
}

func TestLostWritesEndWithTheirGaps(t *testing.T) {
	_, shop := twoTeams(t)
	lines := slices.Collect(strings.Lines(shop.do(200, "GET clusters/shop/lost-writes?match=a&match=b")))
	if last := parsed[wire.StreamNote](t, lines[len(lines)-1]); len(lines) != 2 || !last.End || len(last.Lost.Gaps) != 1 {
		t.Errorf("got %q", lines)
	}
	shop.do(404, "GET clusters/shop/lost-writes?promotion=7")
	shop.do(400, "GET clusters/shop/lost-writes?promotion=last")
}

func TestHistoryIsPagedAndShortened(t *testing.T) {
	_, shop := twoTeams(t)
	type change struct {
		Position string
		Seq      int
		Effects  []struct{ Command []string }
	}
	read := func(query string) (all []change, last wire.StreamNote) {
		lines := slices.Collect(strings.Lines(shop.do(200, "GET clusters/shop/history?key=k"+query)))
		for _, line := range lines[:len(lines)-1] {
			all = append(all, parsed[change](t, line))
		}
		return all, parsed[wire.StreamNote](t, lines[len(lines)-1])
	}
	if all, last := read(""); len(all) != 5 || len(all[0].Effects[0].Command[2]) != 2000 || last != (wire.StreamNote{End: true, Oldest: 1}) {
		t.Errorf("in full: %d changes, then %+v", len(all), last)
	}
	newest, last := read("&last=2")
	if len(newest) != 2 || newest[0].Seq != 4 || last.Earlier != 3 || newest[1].Effects[0].Command[2] != strings.Repeat("é", 128)+"... (1744 more bytes)" {
		t.Fatalf("the last two: %+v, then %+v", newest, last)
	}
	if older, last := read("&last=2&before=" + newest[0].Position); len(older) != 2 || older[1].Seq != 3 || last.Earlier != 1 {
		t.Errorf("the two before: %+v, then %+v", older, last)
	}
}

func TestEventsByType(t *testing.T) {
	admin, _ := twoTeams(t)
	if err := admin.a.Store.Events.Add(t.Context(), wire.Event{Resource: "clusters/shop", Type: wire.Warning}); err != nil {
		t.Fatal(err)
	}
	admin.do(202, "POST clusters/shop/failover")
	if got := parsed[wire.List[wire.Event]](t, admin.do(200, "GET events?type=Warning")).Items; len(got) != 1 || got[0].Type != wire.Warning {
		t.Errorf("%+v", got)
	}
	admin.do(400, "GET events?type=warning")
}
