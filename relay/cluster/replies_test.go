package cluster

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// report has a healthy shard 0 with two ranges, a shard 2 in failover, and a shard 3 without slots or a primary.
func report(c Client) Report {
	m := Unsharded()
	m.Learn(slot.Claim{Slots: slot.SetOf(slot.Range{First: 5, Last: 5}), Shard: 2, Generation: 2})
	node := func(id string, port int, h Health) Node {
		return Node{ID: id, Endpoint: Endpoint{IP: "10.0.0.1", Port: port}, Health: h}
	}
	a, d := node("a", 1, Online), node("d", 4, Failed)
	a.Hostname, a.TLSPort = "a.example", 11
	return Report{Client: c, Assigned: Assignments(m), View: &View{Self: "b", Slots: m, Shards: []Shard{
		{Number: 0, Epoch: 7, Primary: &a, Replicas: []Node{node("b", 2, Online), node("c", 3, Loading)}},
		{Number: 2, Epoch: 9, Primary: &d},
		{Number: 3, Replicas: []Node{node("e", 5, Online)}},
	}}}
}

// flat drops the lengths of bulk strings from a reply.
func flat(write func(*resp.Writer)) string {
	w := &resp.Writer{Proto: 2}
	write(w)
	var words []string
	for word := range strings.FieldsSeq(string(w.B)) {
		if word[0] != '$' || word == "$-1" {
			words = append(words, word)
		}
	}
	return strings.Join(words, " ")
}

func TestRepliesDuringAFailover(t *testing.T) {
	r := report(Client{Prefer: ByIP})
	const first = " *4 10.0.0.1 :1 a *2 hostname a.example *4 10.0.0.1 :2 b *0"
	for _, c := range [][2]string{
		{flat(r.Slots), "*3 *4 :0 :4" + first + " *3 :5 :5 *4 10.0.0.1 :4 d *0 *4 :6 :16383" + first},
		{r.Nodes(), `a 10.0.0.1:1@1,a.example master - 0 0 7 connected 0-4 6-16383
b 10.0.0.1:2@2 myself,slave a 0 0 7 connected
c 10.0.0.1:3@3 slave a 0 0 7 connected
d 10.0.0.1:4@4 master,fail - 0 0 9 disconnected 5
e 10.0.0.1:5@5 master - 0 0 0 connected
`},
		{strings.Join(strings.Fields(r.Info(0))[:9], " "), "cluster_state:ok cluster_slots_assigned:16384 cluster_slots_ok:16383 cluster_slots_pfail:1 " +
			"cluster_slots_fail:0 cluster_known_nodes:5 cluster_size:2 cluster_current_epoch:9 cluster_my_epoch:7"},
		{flat(func(w *resp.Writer) { r.Replicas(w, "b") }), "-ERR The specified node is not a master"},
	} {
		if c[0] != c[1] {
			t.Errorf("got  %s\nwant %s", c[0], c[1])
		}
	}
	if got := flat(r.Shards); !strings.HasPrefix(got, "*3 *4 slots *4 :0 :4 :6 :16383 nodes *3") || strings.Count(got, "role master") != 3 {
		t.Errorf("CLUSTER SHARDS: %s", got)
	}
	for registered, want := range map[bool]int{false: 1, true: 0} {
		r.View.Shards[1].PrimaryRegistered = registered
		if got := flat(r.Shards); strings.Count(got, "health fail") != want {
			t.Errorf("CLUSTER SHARDS, if the last primary is registered (%v): %s", registered, got)
		}
	}
	for shard, want := range []bool{true, false, false, false} {
		if got := r.View.RedirectTarget(shard) != nil; got != want {
			t.Errorf("shard %d has a redirect target: %v", shard, got)
		}
	}
}

func TestRedirectAddresses(t *testing.T) {
	both := Endpoint{IP: "10.0.0.1", Port: 1, TLSPort: 2, Hostname: "a.example"}
	for _, c := range []struct {
		client Client
		at     Endpoint
		want   string
	}{
		{Client{Prefer: ByIP}, both, "10.0.0.1:1"},
		{Client{Prefer: ByHostname, TLS: true}, both, "a.example:2"},
		{Client{Prefer: ByUnknown}, both, ":1"},
		{Client{Prefer: ByHostname}, Endpoint{IP: "::1", TLSPort: 2}, "::1:2"},
		{Client{Prefer: ByIP, Local: "10.0.0.9:6379"}, Endpoint{IP: "0.0.0.0", Port: 1}, "10.0.0.9:1"},
	} {
		if got := c.client.Moved(7, &Node{Endpoint: c.at}); got != "MOVED 7 "+c.want {
			t.Errorf("%+v, %+v: %s", c.client, c.at, got)
		}
	}
}

// go-redis sends nothing to a primary that is not online, and ignores tls-port if it has a dialer of its own.
func TestShardsDescribesAStartingNodeWithOnlyTLS(t *testing.T) {
	starting := func(id string) Node {
		return Node{ID: id, Endpoint: Endpoint{IP: "h", TLSPort: 7}, Health: Loading}
	}
	view := &View{Shards: []Shard{{Replicas: []Node{starting("a"), starting("b")}}}}
	for tls, ports := range map[bool]string{true: "port :7 tls-port :7", false: "tls-port :7"} {
		got := flat(Report{View: view, Client: Client{Prefer: ByIP, TLS: tls}}.Shards)
		for _, want := range []string{
			"id a " + ports + " ip h endpoint h role master replication-offset :0 health online",
			"id b " + ports + " ip h endpoint h role replica replication-offset :0 health loading",
		} {
			if !strings.Contains(got, want) {
				t.Errorf("no %q in %q", want, got)
			}
		}
	}
}
