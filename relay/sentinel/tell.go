package sentinel

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
)

func tellingRows() []*command.Command {
	sub := func(name, since, summary string, arity int, handler func(*command.Ctx)) *command.Command {
		return &command.Command{Name: name, Since: since, Summary: summary, Arity: arity, Flags: anywhere | command.Admin, Handler: handler}
	}
	// named is for the subcommands that ask for a cluster by its name.
	named := func(handler func(*command.Ctx)) func(*command.Ctx) {
		return func(x *command.Ctx) {
			if string(x.Args[2]) != connOf(x).srv.cfg.Name {
				x.Out.Error("ERR No such master with that name")
				return
			}
			handler(x)
		}
	}
	return []*command.Command{
		{Name: "sentinel", Group: "sentinel", Since: "2.8.4", Summary: "Tells where the primary and others are", Arity: -2, Flags: anywhere | command.Admin, Sub: []*command.Command{
			sub("get-master-addr-by-name", "2.8.4", "Returns where the primary is", 3, getMaster),
			sub("masters", "2.8.4", "Describes the cluster's primary", 2, func(x *command.Ctx) { x.Out.Array(1); tellMaster(x) }),
			sub("master", "2.8.4", "Describes the primary", 3, named(tellMaster)),
			sub("replicas", "5.0.0", "Describes the replicas", 3, named(tellReplicas)),
			sub("slaves", "2.8.0", "Describes the replicas", 3, named(tellReplicas)),
			sub("sentinels", "2.8.4", "Describes the other sentinels", 3, named(tellSentinels)),
			sub("ckquorum", "2.8.4", "Tells whether the primary is known", 3, named(checkQuorum)),
			sub("myid", "6.2.0", "Returns the sentinel's id", 2, func(x *command.Ctx) { x.Out.BulkString(connOf(x).srv.id()) }),
			sub("is-master-down-by-addr", "2.8.4", "Answers that it votes for nobody", 6, isMasterDown),
			sub("pending-scripts", "2.8.4", "Answers that there are no scripts", 2, func(x *command.Ctx) { x.Out.Array(0) }),
			sub("help", "6.2.0", "Explains the subcommands", 2, func(x *command.Ctx) { x.Help(help...) }),
		}},
		{Name: "role", Group: "server", Since: "2.8.12", Summary: "Returns the names of clusters", Arity: 1, Flags: anywhere | command.Fast, Handler: role},
		{Name: "info", Group: "server", Since: "1.0.0", Summary: "Describes the sentinel", Arity: -1, Flags: anywhere, Handler: info},
	}
}

var help = []string{
	"CKQUORUM <master-name>",
	"    Check if the primary is known, so that clients can be told.",
	"GET-MASTER-ADDR-BY-NAME <master-name>",
	"    Return the ip and port number of the master with that name.",
	"IS-MASTER-DOWN-BY-ADDR <ip> <port> <current-epoch> <runid>",
	"    Return 0: who leads is not settled by vote.",
	"MASTER <master-name>",
	"    Show the state and info of the specified master.",
	"MASTERS",
	"    Show a list of monitored masters and their state.",
	"MYID",
	"    Return the ID of the Sentinel instance.",
	"REPLICAS <master-name>",
	"    Show a list of replicas for this master and their state.",
	"SENTINELS <master-name>",
	"    Show a list of Sentinel instances for this master and their state.",
}

// id is the server's own.
func (s *Server) id() string { return runID(s.cfg.Name, s.cfg.NodeID) }

func getMaster(x *command.Ctx) {
	c := connOf(x)
	var p *Node
	if string(x.Args[2]) == c.srv.cfg.Name {
		p = c.srv.awaitPrimary().Primary
	}
	if p == nil {
		x.Out.NullArray()
		return
	}
	at := p.address(c.overTLS)
	x.Out.Array(2)
	x.Out.BulkString(at.host)
	x.Out.BulkString(at.port)
}

// fields are names and values that describe an instance.
type fields []string

func (f *fields) add(name string, value any) { *f = append(*f, name, fmt.Sprint(value)) }

func (f fields) write(w *resp.Writer) {
	w.Map(len(f) / 2)
	for _, s := range f {
		w.BulkString(s)
	}
}

// describe begins the description of any instance. What a redis-sentinel has measured of its own
// link to it is zero: there is none.
func (s *Server) describe(name string, at address, id, flags string) fields {
	f := fields{"name", name, "ip", at.host, "port", at.port, "runid", id, "flags", flags,
		"link-pending-commands", "0", "link-refcount", "1", "last-ping-sent", "0", "last-ok-ping-reply", "0", "last-ping-reply", "0"}
	if strings.Contains(flags, "s_down") {
		f.add("s-down-time", s.unchanged())
		f.add("o-down-time", s.unchanged())
	}
	f.add("down-after-milliseconds", s.cfg.Lease.Milliseconds())
	return f
}

// unchanged is for how many milliseconds the primary has been the same, or none.
func (s *Server) unchanged() int64 { return max(0, time.Now().UnixMilli()-s.since.Load()) }

func (f *fields) role(role string, since int64) {
	f.add("info-refresh", 0)
	f.add("role-reported", role)
	f.add("role-reported-time", since)
}

// tellMaster describes the primary. When there is none its address is empty, and its flags tell
// clients to look elsewhere.
func tellMaster(x *command.Ctx) {
	c := connOf(x)
	s, v := c.srv, c.srv.awaitPrimary()
	at, id, flags := address{"", "0"}, "", "master,s_down,o_down,disconnected"
	if p := v.Primary; p != nil {
		at, id, flags = p.address(c.overTLS), runID(s.cfg.Name, p.ID), "master"
	}
	f := s.describe(s.cfg.Name, at, id, flags)
	f.role("master", s.unchanged())
	f.add("config-epoch", v.Epoch)
	f.add("num-slaves", len(v.replicas()))
	f.add("num-other-sentinels", len(v.sentinels(s.cfg.NodeID)))
	f.add("quorum", 1)
	f.add("failover-timeout", s.cfg.Lease.Milliseconds())
	f.add("parallel-syncs", 1)
	f.write(x.Out)
}

func tellReplicas(x *command.Ctx) {
	c := connOf(x)
	s, v := c.srv, c.srv.cfg.Cluster.View()
	master, link := address{"?", "0"}, "err"
	if v.Primary != nil {
		master, link = v.Primary.address(c.overTLS), "ok"
	}
	replicas := v.replicas()
	x.Out.Array(len(replicas))
	for _, r := range replicas {
		at := r.address(c.overTLS)
		f := s.describe(at.String(), at, runID(s.cfg.Name, r.ID), "slave")
		f.role("slave", s.unchanged())
		f.add("master-link-down-time", 0)
		f.add("master-link-status", link)
		f.add("master-host", master.host)
		f.add("master-port", master.port)
		f.add("slave-priority", 100)
		f.add("slave-repl-offset", r.Applied)
		f.add("replica-announced", 1)
		f.write(x.Out)
	}
}

func tellSentinels(x *command.Ctx) {
	s := connOf(x).srv
	v := s.cfg.Cluster.View()
	others := v.sentinels(s.cfg.NodeID)
	x.Out.Array(len(others))
	for _, o := range others {
		id := runID(s.cfg.Name, o.ID)
		f := s.describe(id, splitAddress(o.Sentinel), id, "sentinel")
		f.add("last-hello-message", 0)
		f.add("voted-leader", "?")
		f.add("voted-leader-epoch", 0)
		f.write(x.Out)
	}
}

func checkQuorum(x *command.Ctx) {
	s := connOf(x).srv
	v := s.cfg.Cluster.View()
	usable := len(v.sentinels(s.cfg.NodeID)) + 1
	if v.Primary == nil {
		x.Out.Errorf("NOQUORUM %d usable Sentinels. Nobody leads, or this node has lost touch with who does", usable)
		return
	}
	x.Out.SimpleString(fmt.Sprintf("OK %d usable Sentinels. Quorum and failover authorization can be reached", usable))
}

// isMasterDown answers a redis-sentinel that asks for a vote: the primary is not down, and nobody
// gets one.
func isMasterDown(x *command.Ctx) {
	for _, number := range [][]byte{x.Args[3], x.Args[4]} {
		if _, ok := resp.ParseInt(number); !ok {
			x.Error(command.ErrNotInteger)
			return
		}
	}
	x.Out.Array(3)
	x.Out.Int(0)
	x.Out.BulkString("*")
	x.Out.Int(0)
}

func role(x *command.Ctx) {
	x.Out.Array(2)
	x.Out.BulkString("sentinel")
	x.Out.Array(1)
	x.Out.BulkString(connOf(x).srv.cfg.Name)
}

// info answers the sections that were asked for, or all.
func info(x *command.Ctx) {
	c := connOf(x)
	var text strings.Builder
	for _, section := range []struct {
		name  string
		write func(line func(name string, value any))
	}{{"Server", c.srv.infoServer}, {"Clients", c.srv.infoClients}, {"Sentinel", c.infoSentinel}} {
		if !asksFor(x.Args[1:], section.name) {
			continue
		}
		if text.Len() > 0 {
			text.WriteString("\r\n")
		}
		text.WriteString("# " + section.name + "\r\n")
		section.write(func(name string, value any) { fmt.Fprintf(&text, "%s:%v\r\n", name, value) })
	}
	x.Out.BulkString(text.String())
}

func asksFor(sections [][]byte, name string) bool {
	for _, s := range sections {
		for _, any := range []string{name, "all", "default", "everything"} {
			if command.EqualFold(s, any) {
				return true
			}
		}
	}
	return len(sections) == 0
}

func (s *Server) infoServer(line func(string, any)) {
	up := int64(time.Since(s.began) / time.Second)
	line("redis_version", s.cfg.Version)
	line("redis_mode", "sentinel")
	line("arch_bits", strconv.IntSize)
	line("process_id", os.Getpid())
	line("run_id", s.id())
	line("tcp_port", splitAddress(s.Addr()).port)
	line("uptime_in_seconds", up)
	line("uptime_in_days", up/(24*60*60))
}

func (s *Server) infoClients(line func(string, any)) {
	now, all := s.clients()
	line("connected_clients", now)
	line("maxclients", s.cfg.MaxClients)
	line("total_connections_received", all)
}

func (c *conn) infoSentinel(line func(string, any)) {
	s, v := c.srv, c.srv.cfg.Cluster.View()
	status, at := "odown", ""
	if v.Primary != nil {
		status, at = "ok", v.Primary.address(c.overTLS).String()
	}
	line("sentinel_masters", 1)
	line("sentinel_tilt", 0)
	line("sentinel_tilt_since_seconds", -1)
	line("sentinel_running_scripts", 0)
	line("sentinel_scripts_queue_length", 0)
	line("sentinel_simulate_failure_flags", 0)
	line("master0", fmt.Sprintf("name=%s,status=%s,address=%s,slaves=%d,sentinels=%d",
		s.cfg.Name, status, at, len(v.replicas()), len(v.sentinels(s.cfg.NodeID))+1))
}
