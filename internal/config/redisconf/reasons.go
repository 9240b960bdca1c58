package redisconf

import "regexp"

// rule gives a reason to the lines, in lower case, that a pattern matches from their start.
type rule struct {
	pattern *regexp.Regexp
	why     string
}

func when(pattern, why string) rule { return rule{regexp.MustCompile(`^(` + pattern + `)( |$)`), why} }

func reason(rules []rule, line string) string {
	for _, r := range rules {
		if r.pattern.MatchString(line) {
			return r.why
		}
	}
	return ""
}

// refusals are what applications or their safety rely on, and a node cannot do.
var refusals = []rule{
	when(`rename-command`, "commands cannot be renamed; remove this line and deny the command to users instead, as in: user default on >PASSWORD ~* &* +@all -flushall"),
	when(`(replicaof|slaveof) \S+ \d+`, "nodes find their primary in etcd; remove this line, and bring a Redis's data with `redoubt snapshot import`"),
	when(`cluster-enabled yes`, "a node is no member of a Redis cluster; remove this line, and connect as to a single server"),
	when(`loadmodule`, "there are no modules; remove this line if your applications do without this one"),
	when(`unixsocket \S+`, "clients are served over TCP only; point them at 127.0.0.1 and remove this line"),
	when(`tls-auth-clients-user (cn|uri)`, "a certificate logs in no user; give those users passwords, and remove this line"),
	when(`rdma-port 0*[1-9]\d*`, "clients are served over TCP only; point them at the port and remove this line"),
	when(`import-mode yes`, "keys expire as usual while clients write; remove this line, and bring the data with an import"),
	when(`lua-enable-(deprecated|insecure)-api yes`, "what scripts may call cannot be set; try yours here, and remove this line"),
	when(`sentinel`, "this is a Sentinel's file; use the server's, and give nodes --sentinel-listen"),
}

// needless are ignored whatever their value, also those of versions that CONFIG GET does not know.
var needless = []rule{
	when(`appendonly|appendfsync`, "every write is logged, and on a quorum's disks before its reply"),
	when(`save|dbfilename|append(file|dir)name|rdb\S+|aof-\S+|stop-writes-on-bgsave-error|no-appendfsync-on-rewrite`,
		"log and snapshots are in etcd and object storage; Redis's files are not loaded, bring them with `redoubt snapshot import`"),
	when(`logfile|syslog-\S+|crash-\S+|log-timestamp-format|hide-user-data-from-log`, "a node logs to stderr, in its own form"),
	when(`daemonize|supervised|pidfile`, "a node stays in the foreground; run it under systemd or in a container"),
	when(`(replicaof|slaveof) no one|repl-\S+|dual-channel-replication-enabled|primary(auth|user)|replica-full-sync-buffer-limit`, whyReplicas),
	when(`cluster-\S+|slot-migration-\S+`, "a node is no member of a Redis cluster"),
	when(`io-threads\S*|\S+[_-]cpulist|max-new-\S+-per-cycle|prefetch-batch-max-size|events-per-io-thread|lookahead|min-\S+-avoid-copy-reply\S*`, "a node spreads its work over all processors by itself"),
	when(`(array|vset|stream-idmp)-\S+`, "there are no arrays, vector sets or idempotent producers"),
	when(`commandlog-\S+|slowlog-entry-max-\S+`, "only slow commands are logged, as slowlog-log-slower-than and slowlog-max-len say"),
	when(`rdma-\S+|mptcp|unixsocketgroup`, "clients are served over ordinary TCP only"),
	when(`tls-auth-clients-user off|import-mode no|lua-enable-(deprecated|insecure)-api no`, "a node has no such feature to turn off"),
	when(`extended-redis-compatibility`, "a node always answers as Redis does"),
	when(`hash-seed`, "a cursor of SCAN is good only on the node that gave it"),
	when(`tls-auto-reload-interval|active-defrag-cycle-us|key-memory-histograms|key-load-delay|lazyexpire-nested-arbitrary-keys|`+
		`loading-process-events-interval-bytes|use-exit-on-panic|watchdog-period|debug-context|enable-debug-assert`, whyProcess),
	when(`list-max-ziplist-(entries|value)`, "Redis itself no longer uses it"),
}

const whyProcess = "it tunes the process of redis-server, and a node has no such setting"

const whyReplicas = "replicas follow the log, and every write is on a quorum whatever replicas there are"

// idle explains the parameters that a node knows and that have no effect.
var idle = []rule{
	when(`(replica|slave|master|min-|propagation-)\S+`, whyReplicas),
	when(`(lazyfree|active|jemalloc)\S+|hz|dynamic-hz|disable-thp`, "a node paces its own care of memory and expired keys"),
	when(`tls-\S+`, "sessions, key exchange and TLS between nodes need no settings"),
	when(`tcp-backlog`, "the system's limit, net.core.somaxconn, is used"),
	when(`sanitize-dump-payload`, "what RESTORE gets is always checked"),
	when(`\S+`, whyProcess),
}
