package cluster

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// Assignment is a range of slots and the number of the shard that owns it.
type Assignment struct {
	slot.Range
	Shard int
}

// Assignments returns the longest ranges with one known owner, in order.
func Assignments(m *slot.Map) (all []Assignment) {
	for i := range slot.Count {
		shard, known := m.Owner(i)
		switch last := len(all) - 1; {
		case !known:
		case last >= 0 && all[last].Shard == shard && all[last].Last == i-1:
			all[last].Last = i
		default:
			all = append(all, Assignment{slot.Range{First: i, Last: i}, shard})
		}
	}
	return all
}

// Report renders the replies of the CLUSTER command for one client. Apart from the flag "myself", they
// do not depend on the node that answers.
type Report struct {
	View     *View
	Assigned []Assignment // replaces View.Slots, since a shard knows of its own moves before the view does
	Client   Client
}

func (r Report) rangesByShard() map[int][]slot.Range {
	ranges := map[int][]slot.Range{}
	for _, a := range r.Assigned {
		ranges[a.Shard] = append(ranges[a.Shard], a.Range)
	}
	return ranges
}

// Slots writes the reply to CLUSTER SLOTS. It lists only those replicas that can answer reads.
func (r Report) Slots(w *resp.Writer) {
	nodes := map[int][]Node{}
	for i := range r.View.Shards {
		s := &r.View.Shards[i]
		for place, n := range s.members() {
			if place == 0 || n.Health == Online {
				nodes[s.Number] = append(nodes[s.Number], n)
			}
		}
	}
	served := slices.DeleteFunc(slices.Clone(r.Assigned), func(a Assignment) bool { return nodes[a.Shard] == nil })
	w.Array(len(served))
	for _, a := range served {
		w.Array(2 + len(nodes[a.Shard]))
		w.Int(int64(a.First))
		w.Int(int64(a.Last))
		for _, n := range nodes[a.Shard] {
			r.slotsNode(w, n)
		}
	}
}

func (r Report) slotsNode(w *resp.Writer, n Node) {
	c := r.Client
	w.Array(4)
	if c.Prefer == ByUnknown {
		w.Null()
	} else {
		w.BulkString(c.host(n.Endpoint))
	}
	w.Int(int64(c.port(n.Endpoint)))
	w.BulkString(n.ID)
	var other fields
	if c.Prefer != ByIP {
		other.add("ip", c.ip(n.Endpoint))
	}
	if c.Prefer != ByHostname && n.Hostname != "" {
		other.add("hostname", n.Hostname)
	}
	other.write(w)
}

// Shards writes the reply to CLUSTER SHARDS.
func (r Report) Shards(w *resp.Writer) {
	ranges := r.rangesByShard()
	shards := slices.DeleteFunc(slices.Clone(r.View.Shards), func(s Shard) bool { return len(s.members()) == 0 })
	w.Array(len(shards))
	for _, s := range shards {
		w.Map(2)
		w.BulkString("slots")
		w.Array(2 * len(ranges[s.Number]))
		for _, owned := range ranges[s.Number] {
			w.Int(int64(owned.First))
			w.Int(int64(owned.Last))
		}
		w.BulkString("nodes")
		members := s.members()
		w.Array(len(members))
		for place, n := range members {
			if place == 0 {
				n.Health = s.firstMemberHealth()
			}
			r.shardsNode(n, place == 0).write(w)
		}
	}
}

func (r Report) shardsNode(n Node, primary bool) (f fields) {
	f.add("id", n.ID)
	switch {
	case n.Port != 0:
		f.add("port", int64(n.Port))
	case r.Client.TLS: // go-redis reads only this field if its TLS comes from a custom dialer
		f.add("port", int64(n.TLSPort))
	}
	if n.TLSPort != 0 {
		f.add("tls-port", int64(n.TLSPort))
	}
	f.add("ip", r.Client.ip(n.Endpoint))
	f.add("endpoint", r.Client.host(n.Endpoint))
	if n.Hostname != "" {
		f.add("hostname", n.Hostname)
	}
	if primary {
		f.add("role", "master")
	} else {
		f.add("role", "replica")
	}
	f.add("replication-offset", int64(n.Offset))
	f.add("health", n.Health.String())
	return f
}

// fields are the keys and values of a map reply: strings and int64s.
type fields []any

func (f *fields) add(key string, value any) { *f = append(*f, key, value) }

func (f fields) write(w *resp.Writer) {
	w.Map(len(f) / 2)
	for _, v := range f {
		if n, ok := v.(int64); ok {
			w.Int(n)
		} else {
			w.BulkString(v.(string))
		}
	}
}

// Nodes returns the reply to CLUSTER NODES.
func (r Report) Nodes() string {
	var b strings.Builder
	ranges := r.rangesByShard()
	for i := range r.View.Shards {
		s := &r.View.Shards[i]
		for _, line := range r.lines(s, ranges[s.Number]) {
			b.WriteString(line + "\n")
		}
	}
	return b.String()
}

// lines describes each member of a shard. There is no cluster bus, so the client port stands in for its port.
func (r Report) lines(s *Shard, owned []slot.Range) (lines []string) {
	members := s.members()
	for place, n := range members {
		port := r.Client.port(n.Endpoint)
		address := fmt.Sprintf("%s:%d@%d", r.Client.ip(n.Endpoint), port, port)
		if n.Hostname != "" {
			address += "," + n.Hostname
		}
		flags, primary, link := "slave", members[0].ID, "connected"
		if place == 0 {
			flags, primary = "master", "-"
		}
		if n.ID == r.View.Self {
			flags = "myself," + flags
		} else if n.Health == Failed {
			flags, link = flags+",fail", "disconnected"
		}
		line := fmt.Sprintf("%s %s %s %s 0 0 %d %s", n.ID, address, flags, primary, s.Epoch, link)
		if place == 0 {
			for _, slots := range owned {
				line += " " + slots.String()
			}
		}
		lines = append(lines, line)
	}
	return lines
}

// Replicas writes the reply to CLUSTER REPLICAS.
func (r Report) Replicas(w *resp.Writer, id string) {
	switch s, place := r.View.find(id); {
	case s == nil:
		w.Error("ERR Unknown node " + id)
	case place > 0:
		w.Error("ERR The specified node is not a master")
	default:
		w.BulkStrings(r.lines(s, nil)[1:])
	}
}

// FailureReports writes the reply to CLUSTER COUNT-FAILURE-REPORTS. Nodes do not report on each other.
func (r Report) FailureReports(w *resp.Writer, id string) {
	if s, _ := r.View.find(id); s == nil {
		w.Error("ERR Unknown node " + id)
		return
	}
	w.Int(0)
}

// find returns a node's shard, or nil, and its place among the members.
func (v *View) find(id string) (*Shard, int) {
	for i := range v.Shards {
		if place := slices.IndexFunc(v.Shards[i].members(), func(n Node) bool { return n.ID == id }); place >= 0 {
			return &v.Shards[i], place
		}
	}
	return nil, 0
}

// Info returns the reply to CLUSTER INFO on a node of a shard. The state is ok while every slot has a shard
// with a node: during a failover requests are held, and clients that see "fail" disconnect instead.
func (r Report) Info(shard int) string {
	var assigned, ok, failingOver, nodes int
	var epoch, own int64
	for _, a := range r.Assigned {
		n := a.Last - a.First + 1
		assigned += n
		switch s := r.View.Shard(a.Shard); {
		case s == nil:
		case s.available():
			ok += n
		case len(s.members()) > 0:
			failingOver += n
		}
	}
	for i := range r.View.Shards {
		s := &r.View.Shards[i]
		nodes += len(s.members())
		epoch = max(epoch, s.Epoch)
		if s.Number == shard {
			own = s.Epoch
		}
	}
	state := "ok"
	if ok+failingOver < slot.Count {
		state = "fail"
	}
	return fmt.Sprintf("cluster_state:%s\r\ncluster_slots_assigned:%d\r\ncluster_slots_ok:%d\r\ncluster_slots_pfail:%d\r\ncluster_slots_fail:%d\r\n"+
		"cluster_known_nodes:%d\r\ncluster_size:%d\r\ncluster_current_epoch:%d\r\ncluster_my_epoch:%d\r\n"+
		"cluster_stats_messages_sent:0\r\ncluster_stats_messages_received:0\r\ntotal_cluster_links_buffer_limit_exceeded:0\r\n",
		state, assigned, ok, failingOver, assigned-ok-failingOver, nodes, len(r.rangesByShard()), epoch, own)
}
