package admin

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/node/engine"
)

func infoRows() []*command.Command {
	return []*command.Command{
		{Name: "info", Summary: "Returns information and counters about the server",
			Group: "server", Since: "1.0.0", Arity: -1, Flags: command.Loading | command.Stale | command.Aside | command.SkipBudget, Categories: command.CatDangerous,
			Tips: []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"}, Handler: info},
		{Name: "time", Summary: "Returns the server's time",
			Group: "server", Since: "2.6.0", Arity: 1, Flags: command.Loading | command.Stale | command.Fast | command.SkipBudget,
			Tips: []string{"nondeterministic_output"}, Handler: timeCommand},
		{Name: "lolwut", Summary: "Returns the version of the server",
			Group: "server", Since: "5.0.0", Arity: -1, Flags: command.ReadOnly | command.Fast, Handler: lolwut},
	}
}

func timeCommand(x *command.Ctx) {
	now := engine.Time(x)
	x.Out.Array(2)
	x.Out.BulkString(fmt.Sprint(now.Unix()))
	x.Out.BulkString(fmt.Sprint(now.Nanosecond() / 1000))
}

// lolwut answers LOLWUT without a drawing, as Redis does for versions that have none.
func lolwut(x *command.Ctx) {
	if len(x.Args) > 2 && command.EqualFold(x.Args[1], "VERSION") {
		for i := 2; i < len(x.Args); i++ { // the version, then what the drawing would take
			if _, ok := x.Int(i); !ok {
				return
			}
		}
	}
	x.Out.Verbatim("txt", "Redoubt ver. "+of(x).cfg.Version+", Redis ver. "+buildinfo.RedisVersion+"\n")
}

// infoSection renders one section of INFO.
type infoSection struct {
	name  string // lower case, as it is asked for
	title string
	write func(*infoWriter, *Admin, *engine.View)
	extra bool // not in the default
}

var infoSections = []infoSection{
	{"server", "Server", infoServer, false},
	{"clients", "Clients", infoClients, false},
	{"memory", "Memory", infoMemory, false},
	{"persistence", "Persistence", infoPersistence, false},
	{"stats", "Stats", infoStats, false},
	{"replication", "Replication", infoReplication, false},
	{"cpu", "CPU", infoCPU, false},
	{"modules", "Modules", infoModules, false},
	{"commandstats", "Commandstats", infoCommandStats, true},
	{"errorstats", "Errorstats", infoErrorStats, false},
	{"latencystats", "Latencystats", infoLatencyStats, true},
	{"cluster", "Cluster", infoCluster, false},
	{"keyspace", "Keyspace", infoKeyspace, false},
	{"redoubt", "Redoubt", infoRedoubt, false},
}

// info answers the sections asked for. What it tells of the data is
// statistics, not data: it is not held back until a commit, nor by a command that takes its
// time, so that an operator can look at a node that waits for its quorum or is busy.
func info(x *command.Ctx) {
	var asked []string
	usual, all := len(x.Args) == 1, false
	for _, arg := range x.Args[1:] {
		s := strings.ToLower(string(arg))
		asked = append(asked, s)
		usual = usual || s == "default"
		all = all || s == "all" || s == "everything"
	}
	a, v := of(x), engine.ViewOf(x)
	w := infoWriters.Get().(*infoWriter)
	defer infoWriters.Put(w)
	*w = infoWriter{text: w.text[:0], peer: engine.SessionOf(x).Peer(), status: a.node.Status()}
	for _, s := range infoSections {
		if !all && (!usual || s.extra) && !slices.Contains(asked, s.name) {
			continue
		}
		w.section(s.title)
		s.write(w, a, v)
	}
	x.Out.Verbatim("txt", unsafe.String(unsafe.SliceData(w.text), len(w.text))) // which copies it
}

var revision = sync.OnceValues(func() (sha1 string, dirty int) {
	build, _ := debug.ReadBuildInfo()
	return gitRevision(build)
})

var processID = os.Getpid()

func infoServer(w *infoWriter, a *Admin, _ *engine.View) {
	up := time.Since(a.engine.Started())
	w.field("redis_version", buildinfo.RedisVersion)
	sha1, dirty := revision()
	w.field("redis_git_sha1", sha1)
	w.field("redis_git_dirty", dirty)
	w.field("redoubt_version", a.cfg.Version)
	w.field("redis_mode", w.peer.Mode())
	w.field("os", osName())
	w.field("arch_bits", 32<<(^uint(0)>>63))
	w.field("go_version", runtime.Version())
	w.field("process_id", processID)
	w.field("run_id", a.runID)
	infoListeners(w)
	w.field("server_time_usec", time.Now().UnixMicro())
	w.field("uptime_in_seconds", int64(up.Seconds()))
	w.field("uptime_in_days", int64(up.Hours()/24))
	infoBuild(w, a)
	w.field("availability_zone", a.cfg.Zone) // where Valkey's clients look for it
}

// infoListeners are the ports that clients are served on.
func infoListeners(w *infoWriter) {
	s := &w.status
	i, port := 0, s.Port
	if port == 0 {
		port = s.TLSPort
	}
	w.field("tcp_port", port)
	for _, l := range []struct {
		name string
		port int
	}{{"tcp", s.Port}, {"tls", s.TLSPort}} {
		if l.port != 0 {
			w.end(fmt.Appendf(w.text, "listener%d:name=%s,bind=%s,port=%d", i, l.name, s.Bind, l.port))
			i++
		}
	}
}

var osName = sync.OnceValue(func() string {
	var u unix.Utsname
	if unix.Uname(&u) != nil {
		return runtime.GOOS
	}
	return fmt.Sprintf("%s %s %s", unix.ByteSliceToString(u.Sysname[:]), unix.ByteSliceToString(u.Release[:]), unix.ByteSliceToString(u.Machine[:]))
})

func infoClients(w *infoWriter, a *Admin, v *engine.View) {
	w.field("connected_clients", a.server.Clients())
	w.field("maxclients", w.status.MaxClients)
	w.field("tracking_clients", v.Caching.Clients)
	w.field("blocked_clients", v.Blocked)
	w.field("reserved_connections", a.server.Reserved())
	w.field("waiting_for_commit", a.engine.Commits.Waiting())
	w.field("waiting_for_memory", a.server.Waiting())
	infoWaiting(w, a, v)
}

func infoMemory(w *infoWriter, a *Admin, v *engine.View) {
	r := a.memoryReport(v)
	field := func(name string, bytes uint64) {
		w.field(name, bytes)
		w.human(name+"_human", bytes)
	}
	field("used_memory", r.used)
	field("used_memory_rss", r.rss)
	field("used_memory_peak", r.usedPeak)
	w.percent("used_memory_peak_perc", 100*ratio(r.used, r.usedPeak))
	w.field("used_memory_overhead", r.overhead())
	w.field("used_memory_startup", r.startup)
	w.field("used_memory_dataset", r.dataset)
	w.percent("used_memory_dataset_perc", 100*float64(r.dataset)/float64(r.net()))
	w.field("allocator_allocated", r.heap)
	w.field("allocator_active", r.active)
	w.field("allocator_resident", r.resident)
	field("total_system_memory", uint64(r.system))
	over := func(name string, of, than uint64) {
		w.decimal(name+"_ratio", ratio(of, than))
		w.field(name+"_bytes", int64(of)-int64(than))
	}
	over("allocator_frag", r.active, r.heap)
	over("allocator_rss", r.resident, r.active)
	over("rss_overhead", r.rss, r.resident)
	over("mem_fragmentation", r.rss, r.used)
	w.field("mem_clients_normal", r.clients)
	infoScripts(w, v)
	w.field("maxmemory", a.engine.Limits.Memory.Load())
	w.human("maxmemory_human", uint64(a.engine.Limits.Memory.Load()))
	w.field("maxmemory_policy", v.MaxMemoryPolicy)
	w.field("mem_allocator", "go")
	infoBuffers(w, &r)
	w.field("active_defrag_running", a.defrag.Stats().Effort)
}

// infoScripts tells of Lua scripts and functions. The interpreter's own memory is not told apart from what the last
// script held.
func infoScripts(w *infoWriter, v *engine.View) {
	lua, source, f := uint64(v.Scripts.Held), uint64(v.Scripts.Source), &v.Functions
	w.field("used_memory_lua", lua)
	w.field("used_memory_vm_eval", lua)
	w.human("used_memory_lua_human", lua)
	w.field("used_memory_scripts_eval", source)
	w.field("number_of_cached_scripts", v.Scripts.Known)
	w.field("number_of_functions", f.Functions)
	w.field("number_of_libraries", f.Libraries)
	w.field("used_memory_vm_functions", f.Held)
	w.field("used_memory_vm_total", lua+uint64(f.Held))
	w.human("used_memory_vm_total_human", lua+uint64(f.Held))
	w.field("used_memory_functions", f.Source)
	w.field("used_memory_scripts", source+uint64(f.Source))
	w.human("used_memory_scripts_human", source+uint64(f.Source))
}

func infoPersistence(w *infoWriter, a *Admin, v *engine.View) {
	p, loading := &w.status.Load, 0
	if a.engine.Role() == engine.Loading {
		loading = 1
	}
	w.field("loading", loading)
	w.field("async_loading", 0)
	if loading == 1 {
		w.field("loading_start_time", p.Started)
		w.field("loading_total_bytes", p.TotalBytes)
		w.field("loading_loaded_bytes", p.LoadedBytes)
		w.decimal("loading_loaded_perc", p.Percent)
		w.field("loading_eta_seconds", p.SecondsLeft)
		if p.Phase != "" {
			w.field("loading_phase", p.Phase)
		}
	}
	saving := 0
	if v.Frozen || !w.status.Snapshots.Running.IsZero() {
		saving = 1
	}
	w.field("rdb_bgsave_in_progress", saving)
	w.field("aof_enabled", 1)
	w.field("aof_rewrite_in_progress", 0)
	w.field("aof_last_write_status", "ok")
	infoSnapshots(w, a, v)
}

func infoStats(w *infoWriter, a *Admin, v *engine.View) {
	st := &a.server.Stats
	commands, input, output := a.rates.now()
	w.field("total_connections_received", st.Connections.Load())
	w.field("total_commands_processed", v.Commands)
	w.field("instantaneous_ops_per_sec", int64(commands))
	w.field("total_net_input_bytes", st.NetInput.Load())
	w.field("total_net_output_bytes", st.NetOutput.Load())
	w.decimal("instantaneous_input_kbps", input/1024)
	w.decimal("instantaneous_output_kbps", output/1024)
	w.field("rejected_connections", st.Rejected.Load())
	w.field("expired_subkeys", v.ExpiredFields)
	w.field("expired_keys", v.Expired)
	w.field("evicted_keys", v.Evicted)
	w.field("evicted_clients", a.server.Evicted())
	w.field("dropped_write_replies", a.server.DroppedWrites())
	w.field("total_client_waits", a.engine.Flow.Waits.Load())
	w.field("evicted_scripts", v.Scripts.Evicted)
	w.field("keyspace_hits", v.Hits)
	w.field("keyspace_misses", v.Misses)
	w.field("pubsub_channels", v.PubSub.Channels)
	w.field("pubsub_patterns", v.PubSub.Patterns)
	w.field("pubsubshard_channels", v.PubSub.Shard)
	w.field("tracking_total_keys", v.Caching.Keys)
	w.field("tracking_total_items", v.Caching.Items)
	w.field("tracking_total_prefixes", v.Caching.Prefixes)
	w.field("client_query_buffer_limit_disconnections", st.QueryLimitCuts.Load())
	w.field("client_output_buffer_limit_disconnections", st.OutputLimitCuts.Load())
	infoFresh(w, a)
	w.field("total_error_replies", v.ErrorReplies)
	w.field("acl_access_denied_auth", v.Denied[acl.DeniedAuth])
	w.field("acl_access_denied_cmd", v.Denied[acl.DeniedCommand])
	w.field("acl_access_denied_key", v.Denied[acl.DeniedKey])
	w.field("acl_access_denied_channel", v.Denied[acl.DeniedChannel])
	infoDefrag(w, a)
	infoWork(w, a, v)
}

// infoDefrag counts each allocation as a key, because a record holds both a key and its value.
func infoDefrag(w *infoWriter, a *Admin) {
	s := a.defrag.Stats()
	w.field("active_defrag_hits", s.Moved)
	w.field("active_defrag_misses", s.Refused)
	w.field("active_defrag_key_hits", s.Moved)
	w.field("active_defrag_key_misses", s.Refused)
	w.field("total_active_defrag_time", s.Total.Milliseconds())
	w.field("current_active_defrag_time", s.Current.Milliseconds())
}

func infoCPU(w *infoWriter, _ *Admin, _ *engine.View) {
	var u unix.Rusage
	if unix.Getrusage(unix.RUSAGE_SELF, &u) != nil {
		return
	}
	w.seconds("used_cpu_sys", u.Stime)
	w.seconds("used_cpu_user", u.Utime)
	infoChildren(w)
}

func infoCommandStats(w *infoWriter, _ *Admin, v *engine.View) {
	for _, c := range v.ByCommand {
		perCall := 0.0
		if c.Calls > 0 {
			perCall = float64(c.Total.Microseconds()) / float64(c.Calls)
		}
		w.field("cmdstat_"+c.Name, fmt.Sprintf("calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d",
			c.Calls, c.Total.Microseconds(), perCall, c.Rejected, c.Failed))
	}
}

func infoErrorStats(w *infoWriter, _ *Admin, v *engine.View) {
	for _, name := range slices.Sorted(maps.Keys(v.Errors)) {
		w.field("errorstat_"+name, fmt.Sprintf("count=%d", v.Errors[name]))
	}
}

func infoLatencyStats(w *infoWriter, _ *Admin, v *engine.View) {
	for _, c := range v.ByCommand {
		if c.Tracked {
			w.field("latency_percentiles_usec_"+c.Name, c.Latency)
		}
	}
}

// infoCluster is where clients look whether to ask for slots.
func infoCluster(w *infoWriter, _ *Admin, _ *engine.View) {
	enabled := 0
	if w.peer.Cluster {
		enabled = 1
	}
	w.field("cluster_enabled", enabled)
}

func infoKeyspace(w *infoWriter, _ *Admin, v *engine.View) {
	for _, db := range v.DBs {
		w.end(fmt.Appendf(w.text, "db%d:keys=%d,expires=%d,avg_ttl=%d,subexpiry=%d", db.ID, db.Keys, db.Expires, db.AvgTTL, db.ExpiringHashes))
	}
}

func infoRedoubt(w *infoWriter, a *Admin, v *engine.View) {
	w.field("cluster", a.cfg.Cluster)
	w.field("shard", fmt.Sprintf("%04d", a.cfg.Shard))
	w.field("node_id", a.cfg.NodeID)
	w.field("availability_zone", a.cfg.Zone)
	w.field("node_role", a.engine.Role().String())
	// Clients make one map of all sections: behind Replication role is what Redis calls it there.
	w.field("role", cmp.Or(w.role, a.engine.Role().String()))
	a.node.Details(w.detail, v)
}

// infoFresh is a part of INFO stats.
func infoFresh(w *infoWriter, a *Admin) {
	s := a.engine.Fresh.Stats()
	w.field("fresh_read_waits", s.Waits)
	w.field("fresh_read_requests", s.Requests)
	w.field("fresh_read_refusals", s.Refused)
	w.field("fresh_read_waiting", s.Waiting)
}

func infoModules(w *infoWriter, _ *Admin, _ *engine.View) {
	for _, m := range engine.BuiltInModules {
		w.end(fmt.Appendf(w.begin("module"), "name=%s,ver=%d,api=1,filters=0,usedby=[],using=[],options=[]", m.Name, m.Version))
	}
}
