package redisconf

import (
	"regexp"

	"github.com/redoubtdb/redoubt/internal/config"
)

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
	when(`(replicaof|slaveof) \S+ \d+`, "nodes find their primary in etcd; remove this line, and import existing data with `redoubt snapshot import`"),
	when(`loadmodule`, "modules are not supported; remove this line if your applications do not need this one"),
	when(`unixsocket \S+`, "clients are served over TCP only; point them at 127.0.0.1 and remove this line"),
	when(`tls-auth-clients-user (cn|uri)`, "certificates do not authenticate users; give those users passwords, and remove this line"),
	when(`rdma-port 0*[1-9]\d*`, "clients are served over TCP only; point them at the port and remove this line"),
	when(`import-mode yes`, "keys expire as usual while clients write; remove this line, and use `redoubt import` instead"),
	when(`lua-enable-(deprecated|insecure)-api yes`, "the API of scripts cannot be configured; test your scripts on Redoubt, and remove this line"),
	when(`sentinel`, "this is a Sentinel configuration; use the server's redis.conf, and start nodes with --sentinel-listen"),
}

// needless are ignored whatever their value, also those of versions that CONFIG GET does not know.
var needless = []rule{
	when(`appendonly|appendfsync`, "every write is logged, and is on disk on a quorum before its reply"),
	when(`save|dbfilename|append(file|dir)name|rdb\S+|aof-\S+|stop-writes-on-bgsave-error|no-appendfsync-on-rewrite`,
		"the log and snapshots are in etcd and object storage; Redis's files are not loaded, so import them with `redoubt snapshot import`"),
	when(`logfile|syslog-\S+|crash-\S+|log-timestamp-format|hide-user-data-from-log`, "a node logs to stderr, in its own format"),
	when(`daemonize|supervised|pidfile`, "a node stays in the foreground; run it under systemd or in a container"),
	when(`(replicaof|slaveof) no one|repl-\S+|dual-channel-replication-enabled|primary(auth|user)|replica-full-sync-buffer-limit`, whyReplicas),
	when(`cluster-(databases|slot-stats-enabled (mem|cpu|net))`, "cluster mode has all databases, and cluster-slot-stats-enabled yes reports all metrics"),
	when(`(cluster-)?slot-migration-\S+`, "slots are moved by `redoubt reshard`"),
	when(`io-threads\S*|\S+[_-]cpulist|max-new-\S+-per-cycle|prefetch-batch-max-size|events-per-io-thread|lookahead|min-\S+-avoid-copy-reply\S*`, "only the number of threads can be set, with io-threads"),
	when(`(array|vset)-\S+`, "there are no arrays or vector sets"),
	when(`stream-idmp-\S+`, "a stream keeps 100 idempotent IDs per producer for 100 seconds, unless XCFGSET sets other limits"),
	when(`commandlog-\S+|slowlog-entry-max-\S+`, "only slow commands are logged, as slowlog-log-slower-than and slowlog-max-len say"),
	when(`rdma-\S+|mptcp|unixsocketgroup`, "clients are served over ordinary TCP only"),
	when(`tls-auth-clients-user off|import-mode no|lua-enable-(deprecated|insecure)-api no`, "a node has no such feature to turn off"),
	when(`extended-redis-compatibility`, "a node always answers as Redis does"),
	when(`hash-seed`, "a SCAN cursor is valid only on the node that returned it"),
	when(`tls-auto-reload-interval|active-defrag-cycle-us|key-memory-histograms|key-load-delay|lazyexpire-nested-arbitrary-keys|`+
		`loading-process-events-interval-bytes|use-exit-on-panic|watchdog-period|debug-context|enable-debug-assert`, whyProcess),
	when(`list-max-ziplist-(entries|value)`, "Redis itself no longer uses it"),
}

// builtIn are the directives of modules whose commands a node has. They take precedence over refusals.
var builtIn = []rule{
	when(`loadmodule (.*/)?(rejson|librejson|libjson)\.so`, "the JSON commands are built in"),
	when(`loadmodule (.*/)?(redisearch|libsearch)\.so|search[-.]\S+`, "the FT commands are built in, and have no settings"),
}

// Reasons that declared settings share with directives of other Redis versions.
var (
	whyProcess  = config.Lookup("oom-score-adj").Help
	whyNoBus    = config.Lookup("cluster-port").Help
	whyReplicas = config.Lookup("repl-timeout").Help
)
