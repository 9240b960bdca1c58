package config

import "slices"

// compatibility declares the Redis settings that have no effect on a node. They exist for tools that read or set
// them, and for configuration files that were written for Redis. A harmless value is validated as in Redis, stored
// and shown. A setting whose other values would promise something untrue is Fixed.
var compatibility = section{"Redis settings without effect", slices.Concat(
	noEffect("a node paces memory reclamation and key expiry itself", []*Setting{
		{Name: "active-defrag-max-scan-fields", Kind: Integer(1, maxLong), Default: "1000", Places: Runtime},
		{Name: "active-expire-effort", Kind: Integer(1, 10), Default: "1", Places: Runtime},
		{Name: "activerehashing", Kind: Switch, Default: "yes", Places: Runtime},
		{Name: "disable-thp", Kind: Switch, Default: "yes", Places: ConfigGet},
		{Name: "dynamic-hz", Kind: Switch, Default: "yes", Places: Runtime},
		{Name: "hz", Kind: count.clamped(1, 500), Default: "10", Places: Runtime},
		{Name: "jemalloc-bg-thread", Kind: Switch, Default: "yes", Places: Runtime},
		{Name: "lazyfree-lazy-eviction", Kind: Switch, Default: "yes", Places: Runtime},
		{Name: "lazyfree-lazy-expire", Kind: Switch, Default: "yes", Places: Runtime},
		{Name: "lazyfree-lazy-server-del", Kind: Switch, Default: "yes", Places: Runtime},
		{Name: "lazyfree-lazy-user-del", Kind: Switch, Default: "yes", Places: Runtime},
		{Name: "lazyfree-lazy-user-flush", Kind: Switch, Default: "yes", Places: Runtime},
	}),

	noEffect("the log and snapshots are in etcd and object storage, not in local files", []*Setting{
		{Name: "aof-load-truncated", Kind: Switch, Default: "yes", Places: Runtime},
		{Name: "aof-rewrite-incremental-fsync", Kind: Switch, Default: "yes", Places: Runtime},
		{Name: "aof-timestamp-enabled", Kind: Switch, Default: "no", Places: Runtime},
		{Name: "aof-use-rdb-preamble", Kind: Switch, Default: "yes", Places: Runtime},
		{Name: "appenddirname", Kind: text, Default: "appendonlydir", Places: ConfigGet},
		{Name: "appendfilename", Kind: text, Default: "appendonly.aof", Places: ConfigGet},
		{Name: "dbfilename", Kind: protectedPath, Default: "dump.rdb", Places: Runtime},
		{Name: "dir", Kind: protectedPath, Places: Runtime, DefaultNote: "the working directory"},
		{Name: "no-appendfsync-on-rewrite", Kind: Switch, Default: "no", Places: Runtime},
		{Name: "rdb-del-sync-files", Kind: Switch, Default: "no", Places: Runtime},
		{Name: "rdb-save-incremental-fsync", Kind: Switch, Default: "yes", Places: Runtime},
		{Name: "rdbchecksum", Kind: Switch, Default: "yes", Places: ConfigGet},
		{Name: "rdbcompression", Kind: Switch, Default: "yes", Places: Runtime},
		{Name: "save", Kind: savePoints, Places: Runtime, NotInGroups: "snapshots follow the cluster's snapshot_window and snapshot_retention_limit"},
		{Name: "stop-writes-on-bgsave-error", Kind: Switch, Default: "yes", Places: Runtime},
	}),

	noEffect("RESTORE always validates its payload", []*Setting{
		{Name: "sanitize-dump-payload", Kind: oneOf("no", "yes", "clients"), Default: "yes", Places: Runtime},
	}),

	noEffect("replicas follow the log, and every write reaches a quorum regardless of replicas", []*Setting{
		{Name: "masterauth", Kind: secret, Places: Runtime},
		{Name: "masteruser", Kind: secret, Places: Runtime},
		{Name: "min-replicas-max-lag", Aliases: []string{"min-slaves-max-lag"}, Kind: count, Default: "10", Places: Runtime},
		{Name: "min-replicas-to-write", Aliases: []string{"min-slaves-to-write"}, Kind: count, Default: "0", Places: Runtime},
		{Name: "propagation-error-behavior", Kind: oneOf("ignore", "panic", "panic-on-replicas"), Default: "ignore", Places: Runtime},
		{Name: "repl-backlog-size", Kind: Size(1, maxLong).emptyIsZero().clamped(16<<10, maxLong), Default: "1048576", Places: Runtime},
		{Name: "repl-backlog-ttl", Kind: longCount, Default: "3600", Places: Runtime},
		{Name: "repl-disable-tcp-nodelay", Kind: Switch, Default: "no", Places: Runtime},
		{Name: "repl-diskless-load", Kind: oneOf("disabled", "on-empty-db", "swapdb"), Default: "disabled", Places: Runtime},
		{Name: "repl-diskless-sync", Kind: Switch, Default: "yes", Places: Runtime},
		{Name: "repl-diskless-sync-delay", Kind: count, Default: "5", Places: Runtime},
		{Name: "repl-diskless-sync-max-replicas", Kind: count, Default: "0", Places: Runtime},
		{Name: "repl-ping-replica-period", Aliases: []string{"repl-ping-slave-period"}, Kind: Integer(1, maxInt), Default: "10", Places: Runtime},
		{Name: "repl-timeout", Kind: Integer(1, maxInt), Default: "60", Places: Runtime},
		{Name: "replica-announce-ip", Aliases: []string{"slave-announce-ip"}, Kind: text, Places: Runtime},
		{Name: "replica-announce-port", Aliases: []string{"slave-announce-port"}, Kind: port, Default: "0", Places: Runtime},
		{Name: "replica-announced", Kind: Switch, Default: "yes", Places: Runtime},
		{Name: "replica-ignore-disk-write-errors", Kind: Switch, Default: "no", Places: Runtime},
		{Name: "replica-ignore-maxmemory", Aliases: []string{"slave-ignore-maxmemory"}, Kind: Switch, Default: "yes", Places: Runtime},
		{Name: "replica-lazy-flush", Aliases: []string{"slave-lazy-flush"}, Kind: Switch, Default: "no", Places: Runtime},
		{Name: "replica-priority", Aliases: []string{"slave-priority"}, Kind: replicaPriority, Default: "100", Places: Runtime},
		{Name: "replica-read-only", Aliases: []string{"slave-read-only"}, Kind: Switch, Default: "yes", Places: Runtime,
			Fixed: "a write on a replica would not be in the log"},
		{Name: "replica-serve-stale-data", Aliases: []string{"slave-serve-stale-data"}, Kind: Switch, Default: "yes", Places: Runtime,
			Fixed: "a replica keeps serving clients that sent READONLY; INFO shows its lag"},
		{Name: "replicaof", Aliases: []string{"slaveof"}, Kind: text, Places: ConfigGet, DefaultNote: "on a replica, the primary's address",
			NotInGroups: "the primary is elected through etcd"},
	}),

	noEffect("there is no cluster bus: nodes find each other and detect failures through etcd", []*Setting{
		{Name: "cluster-allow-pubsubshard-when-down", Kind: Switch, Default: "yes", Places: Runtime},
		{Name: "cluster-allow-reads-when-down", Kind: Switch, Default: "no", Places: Runtime},
		{Name: "cluster-allow-replica-migration", Kind: Switch, Default: "yes", Places: Runtime},
		{Name: "cluster-announce-bus-port", Kind: port, Default: "0", Places: Runtime},
		{Name: "cluster-announce-human-nodename", Kind: text, Places: Runtime},
		{Name: "cluster-config-file", Kind: text, Default: "nodes.conf", Places: ConfigGet},
		{Name: "cluster-link-sendbuf-limit", Kind: size.emptyIsZero(), Default: "0", Places: Runtime},
		{Name: "cluster-migration-barrier", Kind: count, Default: "1", Places: Runtime},
		{Name: "cluster-node-timeout", Kind: longCount, Default: "15000", Places: Runtime},
		{Name: "cluster-port", Kind: port, Default: "0", Places: ConfigGet},
		{Name: "cluster-replica-no-failover", Aliases: []string{"cluster-slave-no-failover"}, Kind: Switch, Default: "no", Places: Runtime},
		{Name: "cluster-replica-validity-factor", Aliases: []string{"cluster-slave-validity-factor"}, Kind: count, Default: "10", Places: Runtime},
		{Name: "cluster-require-full-coverage", Kind: Switch, Default: "yes", Places: Runtime},
	}),

	noEffect("TLS sessions, key exchange and TLS between nodes need no configuration", []*Setting{
		{Name: "tls-ca-cert-dir", Kind: text, Places: Runtime, Fixed: "name a file with tls-ca-cert-file instead"},
		{Name: "tls-ciphersuites", Kind: text, Places: Runtime, Fixed: "TLS 1.3 cipher suites cannot be configured; all of them are secure"},
		{Name: "tls-client-cert-file", Kind: text, Places: Runtime},
		{Name: "tls-client-key-file", Kind: text, Places: Runtime},
		{Name: "tls-client-key-file-pass", Kind: secret, Places: Runtime},
		{Name: "tls-cluster", Kind: Switch, Default: "no", Places: Runtime},
		{Name: "tls-dh-params-file", Kind: text, Places: Runtime},
		{Name: "tls-key-file-pass", Kind: secret, Places: Runtime, Fixed: "the key file must not be encrypted"},
		{Name: "tls-prefer-server-ciphers", Kind: Switch, Default: "no", Places: Runtime},
		{Name: "tls-replication", Kind: Switch, Default: "no", Places: Runtime},
		{Name: "tls-session-cache-size", Kind: count, Default: "20480", Places: Runtime},
		{Name: "tls-session-cache-timeout", Kind: count, Default: "300", Places: Runtime},
		{Name: "tls-session-caching", Kind: Switch, Default: "yes", Places: Runtime},
	}),

	noEffect("the system's limit, net.core.somaxconn, is used", []*Setting{
		{Name: "tcp-backlog", Kind: count, Places: ConfigGet, DefaultNote: "net.core.somaxconn"},
	}),

	noEffect("it configures the redis-server process, and a node has no equivalent", []*Setting{
		{Name: "always-show-logo", Kind: Switch, Default: "no", Places: ConfigGet},
		{Name: "aof-rewrite-cpulist", Aliases: []string{"aof_rewrite_cpulist"}, Kind: text, Places: ConfigGet},
		{Name: "bgsave-cpulist", Aliases: []string{"bgsave_cpulist"}, Kind: text, Places: ConfigGet},
		{Name: "bind-source-addr", Kind: text, Places: Runtime},
		{Name: "bio-cpulist", Aliases: []string{"bio_cpulist"}, Kind: text, Places: ConfigGet},
		{Name: "crash-log-enabled", Kind: Switch, Default: "yes", Places: Runtime},
		{Name: "crash-memcheck-enabled", Kind: Switch, Default: "yes", Places: Runtime},
		{Name: "daemonize", Kind: Switch, Default: "no", Places: ConfigGet, NotInGroups: "nodes are started by their host's agent"},
		{Name: "enable-module-command", Kind: text, Default: "no", Places: ConfigGet},
		{Name: "enable-protected-configs", Kind: text, Default: "no", Places: ConfigGet},
		{Name: "ignore-warnings", Kind: text, Places: Runtime},
		{Name: "io-threads-do-reads", Kind: Switch, Default: "yes", Places: ConfigGet},
		{Name: "locale-collate", Kind: text, Places: Runtime},
		{Name: "logfile", Kind: text, Places: ConfigGet},
		{Name: "max-new-connections-per-cycle", Kind: Integer(1, 1000), Default: "10", Places: Runtime},
		{Name: "max-new-tls-connections-per-cycle", Kind: Integer(1, 1000), Default: "1", Places: Runtime},
		{Name: "oom-score-adj", Kind: oneOf("no", "yes", "relative", "absolute"), Default: "no", Places: Runtime},
		{Name: "oom-score-adj-values", Kind: oomScores, Default: "0 200 800", Places: Runtime},
		{Name: "pidfile", Kind: text, Places: ConfigGet},
		{Name: "proc-title-template", Kind: processTitle, Default: "{title} {listen-addr} {server-mode}", Places: Runtime},
		{Name: "server-cpulist", Aliases: []string{"server_cpulist"}, Kind: text, Places: ConfigGet},
		{Name: "set-proc-title", Kind: Switch, Default: "no", Places: ConfigGet},
		{Name: "shutdown-on-sigint", Kind: shutdownOptions, Default: "default", Places: Runtime},
		{Name: "shutdown-on-sigterm", Kind: shutdownOptions, Default: "default", Places: Runtime},
		{Name: "shutdown-timeout", Kind: count, Default: "10", Places: Runtime},
		{Name: "socket-mark-id", Kind: count, Default: "0", Places: ConfigGet},
		{Name: "supervised", Kind: text, Default: "no", Places: ConfigGet},
		{Name: "syslog-enabled", Kind: Switch, Default: "no", Places: ConfigGet},
		{Name: "syslog-facility", Kind: text, Default: "local0", Places: ConfigGet},
		{Name: "syslog-ident", Kind: text, Default: "redis", Places: ConfigGet},
		{Name: "unixsocket", Kind: text, Places: ConfigGet},
		{Name: "unixsocketperm", Kind: text, Default: "0", Places: ConfigGet},
	}),
)}

// noEffect marks settings as having no effect, for one reason.
func noEffect(why string, settings []*Setting) []*Setting {
	for _, s := range settings {
		s.NoEffect, s.Help = true, why
	}
	return settings
}
