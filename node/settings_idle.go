package node

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/node/internal/engine"
)

// Parameters of what a node does not do, for tools that read or set them, and for configurations that
// were written for Redis. What does no harm is judged as in Redis, kept and shown, and has no effect. What
// would promise something that is not so can be set to the one value that is.

// idleValues are those that were set, by the parameter's first name. The engine's lock guards them.
type idleValues map[string]string

// idle is a parameter that is kept and does nothing. It may have two names, with a space between them.
// judge returns the value as it is shown.
func idle(names, value string, judge func(string) (string, error)) (rows []parameter) {
	first, _, _ := strings.Cut(names, " ")
	for name := range strings.FieldsSeq(names) {
		rows = append(rows, parameter{
			name: name,
			get: func(_ *engine.Engine, s *settings) string {
				if v, set := s.idle[first]; set {
					return v
				}
				return value
			},
			set: func(_ *engine.Engine, s *settings, v string) error {
				shown, err := judge(v)
				if err == nil {
					s.idle[first] = shown
				}
				return err
			},
		})
	}
	return rows
}

// fixed are parameters that Redis, too, takes only when it starts.
func fixed(values map[string]string) (rows []parameter) {
	for name, value := range values {
		rows = append(rows, fixedParam(name, always(value)))
	}
	return rows
}

// What idle parameters may be, in Redis's words.

func anyText(v string) (string, error) { return v, nil }

func whole(lo, hi int64) func(string) (string, error) {
	return func(v string) (string, error) {
		n, err := parseRange(v, lo, hi)
		return strconv.FormatInt(n, 10), err
	}
}

func amount(lo, hi int64) func(string) (string, error) {
	return func(v string) (string, error) {
		n, err := parseMemory(cmp.Or(v, "0"))
		if err == nil && (n < lo || n > hi) {
			err = fmt.Errorf("argument must be between %d and %d inclusive", lo, hi)
		}
		return strconv.FormatInt(n, 10), err
	}
}

// within brings a number between lo and hi, as Redis does without a word.
func within(lo, hi int64, judge func(string) (string, error)) func(string) (string, error) {
	return func(v string) (string, error) {
		shown, err := judge(v)
		if err != nil {
			return "", err
		}
		n, err := strconv.ParseInt(shown, 10, 64)
		return strconv.FormatInt(min(max(n, lo), hi), 10), err
	}
}

func yesOrNo(v string) (string, error) {
	if v = strings.ToLower(v); v != "yes" && v != "no" {
		return "", errSwitchParam
	}
	return v, nil
}

func oneOf(words ...string) func(string) (string, error) {
	return func(v string) (string, error) {
		if v = strings.ToLower(v); slices.Contains(words, v) {
			return v, nil
		}
		return "", badValue("argument(s) must be one of the following: " + strings.Join(words, ", "))
	}
}

// savePoints judges save: pairs of seconds and changes.
func savePoints(v string) (string, error) {
	words := strings.Fields(v)
	for i, w := range words {
		if n, err := strconv.ParseInt(w, 10, 64); err != nil || n < int64(1-i%2) {
			return "", badValue("Invalid save parameters")
		}
	}
	if len(words)%2 != 0 {
		return "", badValue("Invalid save parameters")
	}
	return strings.Join(words, " "), nil
}

func oomScores(v string) (string, error) {
	words := strings.Split(v, " ")
	if len(words) != 3 {
		return "", badValue("wrong number of arguments")
	}
	for _, w := range words {
		if n, err := strconv.Atoi(w); err != nil || n < -2000 || n > 2000 {
			return "", badValue("Invalid oom-score-adj-values, elements must be between -2000 and 2000.")
		}
	}
	return v, nil
}

func hostName(v string) (string, error) {
	if strings.Trim(v, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-.") != "" {
		return "", badValue("Hostnames may only contain alphanumeric characters, hyphens or dots")
	}
	return v, nil
}

var titleVariable = regexp.MustCompile(`\{(title|listen-addr|server-mode|port|tls-port|unixsocket|config-file)\}`)

func processTitle(v string) (string, error) {
	nothing := strings.TrimSpace(strings.ReplaceAll(v, "{title}", "")) == "" // {title} may be empty
	if nothing || strings.ContainsAny(titleVariable.ReplaceAllString(v, ""), "{}") {
		return "", badValue("template format is invalid or contains unknown variables")
	}
	return v, nil
}

// stopOptions judges what Redis does when it gets a signal.
func stopOptions(v string) (string, error) {
	known := []string{"default", "save", "nosave", "now", "force"}
	words := strings.Split(strings.ToLower(v), " ")
	for _, w := range words {
		if _, err := oneOf(known...)(w); err != nil {
			return "", err
		}
	}
	if slices.Contains(words, "save") && slices.Contains(words, "nosave") {
		return "", badValue("shutdown options SAVE and NOSAVE can't be used simultaneously")
	}
	var shown []string
	for _, w := range known[1:] {
		if slices.Contains(words, w) {
			shown = append(shown, w)
		}
	}
	if shown == nil {
		return known[0], nil
	}
	return strings.Join(shown, " "), nil
}

// secretKept says only that a password was set.
func secretKept(v string) (string, error) {
	if v == "" {
		return "", nil
	}
	return "(set)", nil
}

// listenBacklog is how many connections may wait to be accepted: what the system allows.
func listenBacklog() string {
	b, err := os.ReadFile("/proc/sys/net/core/somaxconn")
	if err != nil {
		return "128"
	}
	return strings.TrimSpace(string(b))
}

func idleParameters() []parameter {
	const maxInt, maxLong = 1<<31 - 1, 1<<63 - 1
	workingDir, _ := os.Getwd()
	return slices.Concat(
		[]parameter{
			fixedParam("cluster-enabled", always("no")),
			{name: "replicaof", get: getReplicaOf},
			{name: "slaveof", get: getReplicaOf},
		},
		// Go's garbage collector frees memory.
		idle("lazyfree-lazy-eviction", "yes", yesOrNo),
		idle("lazyfree-lazy-expire", "yes", yesOrNo),
		idle("lazyfree-lazy-server-del", "yes", yesOrNo),
		idle("lazyfree-lazy-user-del", "yes", yesOrNo),
		idle("lazyfree-lazy-user-flush", "yes", yesOrNo),
		idle("activedefrag", "no", yesOrNo),
		idle("active-defrag-cycle-max", "25", whole(1, 99)),
		idle("active-defrag-cycle-min", "1", whole(1, 99)),
		idle("active-defrag-ignore-bytes", "104857600", amount(1, maxLong)),
		idle("active-defrag-max-scan-fields", "1000", whole(1, maxLong)),
		idle("active-defrag-threshold-lower", "10", whole(0, 1000)),
		idle("active-defrag-threshold-upper", "100", whole(0, 1000)),
		idle("jemalloc-bg-thread", "yes", yesOrNo),

		// How often a node looks after its data follows from the data.
		idle("hz", "10", within(1, 500, whole(0, maxInt))),
		idle("dynamic-hz", "yes", yesOrNo),
		idle("active-expire-effort", "1", whole(1, 10)),
		idle("activerehashing", "yes", yesOrNo),

		// A node writes no files.
		idle("save", "", savePoints),
		idle("stop-writes-on-bgsave-error", "yes", yesOrNo),
		idle("rdbcompression", "yes", yesOrNo),
		idle("rdb-del-sync-files", "no", yesOrNo),
		idle("rdb-save-incremental-fsync", "yes", yesOrNo),
		idle("aof-load-truncated", "yes", yesOrNo),
		idle("aof-rewrite-incremental-fsync", "yes", yesOrNo),
		idle("aof-timestamp-enabled", "no", yesOrNo),
		idle("aof-use-rdb-preamble", "yes", yesOrNo),
		idle("no-appendfsync-on-rewrite", "no", yesOrNo),
		idle("sanitize-dump-payload", "yes", oneOf("no", "yes", "clients")),
		fixed(map[string]string{"rdbchecksum": "yes", "appenddirname": "appendonlydir", "appendfilename": "appendonly.aof", "logfile": "", "pidfile": ""}),
		[]parameter{protectedFile("dbfilename", "dump.rdb"), protectedFile("dir", workingDir)},

		// Every write is on a quorum, whatever replicas there are; they follow the log.
		idle("min-replicas-to-write min-slaves-to-write", "0", whole(0, maxInt)),
		idle("min-replicas-max-lag min-slaves-max-lag", "10", whole(0, maxInt)),
		idle("masterauth", "", secretKept),
		idle("masteruser", "", secretKept),
		idle("propagation-error-behavior", "ignore", oneOf("ignore", "panic", "panic-on-replicas")),
		idle("repl-backlog-size", "1048576", within(16<<10, maxLong, amount(1, maxLong))),
		idle("repl-backlog-ttl", "3600", whole(0, maxLong)),
		idle("repl-disable-tcp-nodelay", "no", yesOrNo),
		idle("repl-diskless-load", "disabled", oneOf("disabled", "on-empty-db", "swapdb")),
		idle("repl-diskless-sync", "yes", yesOrNo),
		idle("repl-diskless-sync-delay", "5", whole(0, maxInt)),
		idle("repl-diskless-sync-max-replicas", "0", whole(0, maxInt)),
		idle("repl-ping-replica-period repl-ping-slave-period", "10", whole(1, maxInt)),
		idle("repl-timeout", "60", whole(1, maxInt)),
		idle("replica-announce-ip slave-announce-ip", "", anyText),
		idle("replica-announce-port slave-announce-port", "0", whole(0, 65535)),
		idle("replica-announced", "yes", yesOrNo),
		idle("replica-ignore-disk-write-errors", "no", yesOrNo),
		idle("replica-ignore-maxmemory slave-ignore-maxmemory", "yes", yesOrNo),
		idle("replica-lazy-flush slave-lazy-flush", "no", yesOrNo),
		idle("replica-priority slave-priority", "100", priority),
		[]parameter{
			heldSwitch("replica-read-only", whyReadOnly, "yes"), heldSwitch("slave-read-only", whyReadOnly, "yes"),
			heldSwitch("replica-serve-stale-data", whyStale, "yes"), heldSwitch("slave-serve-stale-data", whyStale, "yes"),
		},

		// A node is no member of a Redis cluster.
		idle("cluster-allow-pubsubshard-when-down", "yes", yesOrNo),
		idle("cluster-allow-reads-when-down", "no", yesOrNo),
		idle("cluster-allow-replica-migration", "yes", yesOrNo),
		idle("cluster-announce-bus-port", "0", whole(0, 65535)),
		idle("cluster-announce-hostname", "", hostName),
		idle("cluster-announce-human-nodename", "", anyText),
		idle("cluster-announce-ip", "", anyText),
		idle("cluster-announce-port", "0", whole(0, 65535)),
		idle("cluster-announce-tls-port", "0", whole(0, 65535)),
		idle("cluster-link-sendbuf-limit", "0", amount(0, maxLong)),
		idle("cluster-migration-barrier", "1", whole(0, maxInt)),
		idle("cluster-node-timeout", "15000", whole(0, maxLong)),
		idle("cluster-preferred-endpoint-type", "ip", oneOf("ip", "hostname", "unknown-endpoint")),
		idle("cluster-replica-no-failover cluster-slave-no-failover", "no", yesOrNo),
		idle("cluster-replica-validity-factor cluster-slave-validity-factor", "10", whole(0, maxInt)),
		idle("cluster-require-full-coverage", "yes", yesOrNo),
		fixed(map[string]string{"cluster-config-file": "nodes.conf", "cluster-port": "0"}),

		// The process is looked after by whoever runs it.
		idle("crash-log-enabled", "yes", yesOrNo),
		idle("crash-memcheck-enabled", "yes", yesOrNo),
		idle("ignore-warnings", "", anyText),
		idle("locale-collate", "", anyText),
		idle("oom-score-adj", "no", oneOf("no", "yes", "relative", "absolute")),
		idle("oom-score-adj-values", "0 200 800", oomScores),
		idle("proc-title-template", "{title} {listen-addr} {server-mode}", processTitle),
		idle("shutdown-on-sigint", "default", stopOptions),
		idle("shutdown-on-sigterm", "default", stopOptions),
		idle("shutdown-timeout", "10", whole(0, maxInt)),
		idle("max-new-connections-per-cycle", "10", whole(1, 1000)),
		idle("max-new-tls-connections-per-cycle", "1", whole(1, 1000)),
		idle("bind-source-addr", "", anyText),
		fixed(map[string]string{
			"always-show-logo": "no", "set-proc-title": "no", "disable-thp": "no", "supervised": "no",
			"syslog-enabled": "no", "syslog-facility": "local0", "syslog-ident": "redis",
			"enable-module-command": "no", "enable-protected-configs": "no",
			"io-threads": strconv.Itoa(runtime.GOMAXPROCS(0)), "io-threads-do-reads": "yes",
			"server_cpulist": "", "bio_cpulist": "", "aof_rewrite_cpulist": "", "bgsave_cpulist": "",
			"server-cpulist": "", "bio-cpulist": "", "aof-rewrite-cpulist": "", "bgsave-cpulist": "",
			"socket-mark-id": "0", "tcp-backlog": listenBacklog(), "unixsocket": "", "unixsocketperm": "0",
		}),

		// Sessions and ciphers of TLS are left to Go, whose choice is safe.
		idle("tls-client-cert-file", "", anyText),
		idle("tls-client-key-file", "", anyText),
		idle("tls-client-key-file-pass", "", secretKept),
		idle("tls-cluster", "no", yesOrNo),
		idle("tls-dh-params-file", "", anyText),
		idle("tls-prefer-server-ciphers", "no", yesOrNo),
		idle("tls-replication", "no", yesOrNo),
		idle("tls-session-cache-size", "20480", whole(0, maxInt)),
		idle("tls-session-cache-timeout", "300", whole(0, maxInt)),
		idle("tls-session-caching", "yes", yesOrNo),
		[]parameter{
			heldParam("tls-ca-cert-dir", "name a file by tls-ca-cert-file", always("")),
			heldParam("tls-ciphersuites", "those of TLS 1.3 cannot be chosen; all of them are safe", always("")),
			heldParam("tls-key-file-pass", "the key's file must not be encrypted", always("")),
		},
	)
}

const (
	whyReadOnly = "what a replica takes alone would be in no log"
	whyStale    = "a replica goes on serving those who have sent READONLY; they can look at its lag in INFO"
)

// priority is that of a replica in a failover. Here all are alike, so that none can be left out.
func priority(v string) (string, error) {
	shown, err := whole(0, 1<<31-1)(v)
	if shown == "0" && err == nil {
		return "", badValue("every node may become the primary")
	}
	return shown, err
}

// protectedFile is a parameter that Redis protects, since who sets it can write files.
func protectedFile(name, value string) parameter {
	p := fixedParam(name, always(value))
	p.set = func(*engine.Engine, *settings, string) error { return badValue("can't set protected config") }
	return p
}

// heldSwitch is heldParam of what is yes or no.
func heldSwitch(name, why, value string) parameter {
	p := heldParam(name, why, always(value))
	held := p.set
	p.set = func(e *engine.Engine, s *settings, v string) error {
		v, err := yesOrNo(v)
		if err != nil {
			return err
		}
		return held(e, s, v)
	}
	return p
}

// getReplicaOf names the primary, of which a replica need not have been told.
func getReplicaOf(e *engine.Engine, s *settings) string {
	if e.Role() == RolePrimary || s.primary == nil {
		return ""
	}
	return s.primary()
}
