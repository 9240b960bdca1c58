package admin

import (
	"fmt"
	"hash/fnv"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/redoubtdb/redoubt/node/engine"
)

// Fields of INFO that say little of a node, and that exporters, agents and test suites read all the same. What
// is always 0 or -1 counts what a node does not do: it forks no process, writes no file, defragments and evicts
// nothing, has no event loop and no replication stream.

var executable = sync.OnceValues(os.Executable)

func buildID(version string) string {
	id := fnv.New64a()
	fmt.Fprint(id, version)
	return fmt.Sprintf("%x", id.Sum64())
}

func infoBuild(w *infoWriter, a *Admin) {
	w.field("redis_build_id", a.buildID)
	w.field("monotonic_clock", "POSIX clock_gettime")
	w.field("multiplexing_api", "epoll")
	w.field("atomicvar_api", "sync/atomic")
	w.field("gcc_version", "0.0.0") // as Redis says when it was built by another compiler
	w.field("process_supervised", "no")
	w.field("hz", int64(time.Second/lookEvery))
	w.field("configured_hz", a.node.Setting("hz"))
	w.field("lru_clock", time.Now().Unix()&(1<<24-1))
	program, _ := executable()
	w.field("executable", program)
	w.field("config_file", "")
	threaded := 0
	if a.node.Setting("io-threads") != "1" {
		threaded = 1
	}
	w.field("io_threads_active", threaded)
}

func infoWaiting(w *infoWriter, a *Admin, v *engine.View) {
	input, output := a.server.LargestBuffers()
	w.field("client_recent_max_input_buffer", input)
	w.field("client_recent_max_output_buffer", output)
	w.field("clients_in_timeout_table", v.Waits.Timed)
	w.field("total_blocking_keys", v.Waits.Keys)
	w.field("total_blocking_keys_on_nokey", v.Waits.AnyChange)
	w.field("pubsub_clients", v.PubSub.Clients)
	w.field("watching_clients", v.Watches.Clients)
	w.field("total_watched_keys", v.Watches.Keys)
	w.always("0", "cluster_connections")
}

func infoBuffers(w *infoWriter, r *memoryReport) {
	w.field("mem_replication_backlog", r.queue)
	w.field("mem_total_replication_buffers", r.queue)
	w.field("mem_not_counted_for_evict", 0) // maxmemory bounds all of used_memory
	w.always("0", "mem_clients_slaves", "mem_cluster_links", "mem_aof_buffer", "lazyfree_pending_objects", "lazyfreed_objects")
	w.always("0", "allocator_muzzy", "mem_overhead_db_hashtable_rehashing") // tables grow in place
}

// infoSnapshots tells of the newest snapshot what Redis tells of its last RDB file.
func infoSnapshots(w *infoWriter, a *Admin, v *engine.View) {
	s, status := &w.status.Snapshots, "ok"
	if s.Failed {
		status = "err"
	}
	w.field("rdb_changes_since_last_save", v.Executed-min(v.Executed, s.Seq)) // entries of the log
	w.field("rdb_last_save_time", a.lastSaveTime(s))
	w.field("rdb_last_bgsave_status", status)
	w.field("rdb_last_bgsave_time_sec", s.Took)
	w.field("rdb_last_load_keys_loaded", w.status.Load.Keys)
	w.field("current_fork_perc", "0.00")
	w.field("aof_last_bgrewrite_status", "ok")
	running := int64(-1)
	if !s.Running.IsZero() {
		running = int64(time.Since(s.Running).Seconds())
	}
	w.field("rdb_current_bgsave_time_sec", running)
	w.field("rdb_saves", s.Made)
	w.always("-1", "aof_last_rewrite_time_sec", "aof_current_rewrite_time_sec")
	w.always("0", "current_cow_peak", "current_cow_size", "current_cow_size_age", "current_save_keys_processed", "current_save_keys_total",
		"rdb_last_cow_size", "rdb_last_load_keys_expired", "aof_rewrite_scheduled", "aof_rewrites", "aof_rewrites_consecutive_failures",
		"aof_last_cow_size", "module_fork_in_progress", "module_fork_last_cow_size")
	// The append-only file is the log's newest part, in etcd, which a primary appends to.
	w.field("aof_current_size", w.status.HeadBytes)
	w.field("aof_buffer_length", w.status.QueuedBytes)
	w.always("0", "aof_base_size", "aof_pending_rewrite", "aof_pending_bio_fsync", "aof_delayed_fsync")
}

func infoWork(w *infoWriter, a *Admin, v *engine.View) {
	w.field("total_reads_processed", a.server.Stats.Reads.Load())
	w.field("total_writes_processed", a.server.Stats.Writes.Load())
	w.decimal("expired_stale_perc", 100*v.Expiry.Stale)
	w.field("expired_time_cap_reached_count", v.Expiry.Capped)
	w.field("expire_cycle_cpu_milliseconds", v.Expiry.Took.Milliseconds())
	inCommands, dumps := time.Duration(0), uint64(0)
	for _, c := range v.ByCommand {
		inCommands += c.Total
		if c.Name == "restore" || c.Name == "restore-asking" {
			dumps += c.Calls
		}
	}
	w.field("dump_payload_sanitizations", dumps)
	w.field("eventloop_duration_sum", inCommands.Microseconds())
	w.field("eventloop_duration_cmd_sum", inCommands.Microseconds())
	w.always("0.00", "instantaneous_input_repl_kbps", "instantaneous_output_repl_kbps")
	w.always("0", "total_net_repl_input_bytes", "total_net_repl_output_bytes", "sync_full", "sync_partial_ok", "sync_partial_err",
		"slave_expires_tracked_keys", "total_eviction_exceeded_time", "current_eviction_exceeded_time", "latest_fork_usec",
		"total_forks", "migrate_cached_sockets", "unexpected_error_replies", "io_threaded_reads_processed",
		"io_threaded_writes_processed", "reply_buffer_shrinks", "reply_buffer_expands", "eventloop_cycles",
		"instantaneous_eventloop_cycles_per_sec", "instantaneous_eventloop_duration_usec")
}

// infoLink tells of the way from a replica to its primary, which leads by etcd. One that brings nothing for
// most of a lease is given up, so that the last word is never old.
func infoLink(w *infoWriter, a *Admin, r Replication) {
	syncing, heard := 0, 0
	if a.engine.Role() == engine.Loading {
		syncing = 1
	}
	if r.Leader == nil || syncing == 1 {
		heard = -1
		since := int64(-1)
		if at := r.LeaderlessSince; at != 0 {
			since = time.Now().Unix() - at
		}
		w.field("master_link_down_since_seconds", since)
	}
	w.field("master_last_io_seconds_ago", heard)
	w.field("master_sync_in_progress", syncing)
	w.field("slave_read_repl_offset", a.engine.AppliedSeq())
	w.field("slave_priority", a.node.Setting("replica-priority"))
	w.field("replica_announced", 1)
	w.field("master_failover_state", "no-failover")
}

// infoBacklog: replicas follow the log, in which nothing is missed.
func infoBacklog(w *infoWriter) {
	w.field("master_replid2", strings.Repeat("0", 40))
	w.field("second_repl_offset", -1)
	w.always("0", "repl_backlog_active", "repl_backlog_size", "repl_backlog_first_byte_offset", "repl_backlog_histlen")
}

func infoChildren(w *infoWriter) {
	var u unix.Rusage
	if unix.Getrusage(unix.RUSAGE_CHILDREN, &u) == nil {
		w.seconds("used_cpu_sys_children", u.Stime)
		w.seconds("used_cpu_user_children", u.Utime)
	}
}

// gitRevision is what INFO calls redis_git_sha1 and redis_git_dirty, of the source
// that this program was built from; zeros when its build does not say.
func gitRevision(info *debug.BuildInfo) (sha1 string, dirty int) {
	sha1 = strings.Repeat("0", shortRevision)
	if info == nil {
		return sha1, 0
	}
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision" && len(s.Value) >= shortRevision:
			sha1 = s.Value[:shortRevision]
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = 1
		}
	}
	return sha1, dirty
}

// shortRevision is how many digits of a commit Redis shows.
const shortRevision = 8
