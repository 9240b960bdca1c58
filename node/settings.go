package node

import (
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/storage/autosnap"
	"github.com/redoubtdb/redoubt/node/internal/engine"
	"github.com/redoubtdb/redoubt/node/internal/eviction"
	"github.com/redoubtdb/redoubt/node/internal/server"
	"github.com/redoubtdb/redoubt/node/keyspace"
)

// settings are what CONFIG GET shows and CONFIG SET changes, beside what the engine keeps.
type settings struct {
	server.Settings
	listCompress atomic.Int64 // list-compress-depth
	idle         idleValues

	snapshotPercentage atomic.Int64 // auto-aof-rewrite-percentage: see SnapshotConfig's LogPercentage
	snapshotMinLog     atomic.Int64 // auto-aof-rewrite-min-size
	logRetention       atomic.Int64 // a time.Duration

	primary   func() string // its "host port"; "": there is none
	databases int
	debug     string // enable-debug-command: no, yes or local
	port      int    // 0: only TLS is served
	tlsPort   int    // 0: TLS is not served
	bind      string
	log       *slog.Logger
	logLevel  *slog.LevelVar

	mostClients int64 // the largest maxclients that the limit on open files has room for

	tlsFiles    *tlsfiles.Keeper // nil: TLS is not served
	tlsStaged   *tlsfiles.Server // what a CONFIG SET under way will ask of it
	tlsStagedBy string           // and the parameter that asked first
}

func newSettings(c *Config, ln server.Listeners, e *engine.Engine, log *slog.Logger) *settings {
	s := &settings{
		databases: c.Databases, debug: c.EnableDebugCommand,
		port: port(ln.Addr()), tlsPort: port(ln.TLSAddr()), bind: bind(ln), tlsFiles: ln.Files, log: log,
		mostClients: mostClients() - c.sentinelClients(),
	}
	if s.logLevel = c.LogLevel; s.logLevel == nil {
		s.logLevel = &slog.LevelVar{} // of nothing
	}
	s.Init()
	s.Memory, s.Engine = AvailableMemory(), &e.Limits
	e.Limits.Reply = s.ReplyLimit
	e.Limits.Script.Store(min(engine.MaxScriptMemory, s.Memory/8))
	limit, _ := parseMemory(c.MaxMemory) // Check has read it
	s.Engine.Memory.Store(limit)
	e.SetMaxMemoryPolicy(eviction.PolicyOf(c.MaxMemoryPolicy))
	s.MaxClients.Store(min(int64(c.MaxClients), s.mostClients))
	share := s.Memory / 10
	if c.MaxMemoryClients != "" {
		share, _ = parseMemoryOrShare(c.MaxMemoryClients) // Check has
	}
	s.ClientShare.Store(share)
	s.idle = idleValues{}
	*e.FreshByDefault() = c.ReplicaFreshReads
	s.Protected.Store(c.ProtectedMode == "yes")
	s.snapshotPercentage.Store(c.Snapshots.LogPercentage)
	s.logRetention.Store(int64(c.Snapshots.Retention.For))
	s.snapshotMinLog.Store(c.Snapshots.MinLog)
	return s
}

// parameter is one row of CONFIG.
type parameter struct {
	name string
	get  func(*engine.Engine, *settings) string
	// set judges and stores a value; nil when it is fixed at start. The returned
	// text completes Redis's "CONFIG SET failed" error.
	set func(e *engine.Engine, s *settings, value string) error
}

// badValue is why a value was refused, as the end of a reply in Redis's words.
type badValue string

func (b badValue) Error() string { return string(b) }

const (
	errNotIntegerParam badValue = "argument couldn't be parsed into an integer"
	errMemoryParam     badValue = "argument must be a memory value"

	errSwitchParam badValue = "argument must be 'yes' or 'no'"

	errMemoryOrShareParam badValue = "argument must be a memory or percent value"
)

// intParam is a parameter kept in an atomic number.
func intParam(name string, lo, hi int64, at func(*settings) *atomic.Int64) parameter {
	return parameter{
		name: name,
		get:  func(_ *engine.Engine, s *settings) string { return strconv.FormatInt(at(s).Load(), 10) },
		set: func(_ *engine.Engine, s *settings, v string) error {
			n, err := parseRange(v, lo, hi)
			if err == nil {
				at(s).Store(n)
			}
			return err
		},
	}
}

// engineParam is a number that the engine's lock guards.
func engineParam(name string, lo, hi int64, at func(*engine.Engine) *int64) parameter {
	return parameter{
		name: name,
		get:  func(e *engine.Engine, _ *settings) string { return strconv.FormatInt(*at(e), 10) },
		set: func(e *engine.Engine, _ *settings, v string) error {
			n, err := parseRange(v, lo, hi)
			if err == nil {
				*at(e) = n
			}
			return err
		},
	}
}

// boolParam is a switch that the engine's lock guards.
func boolParam(name string, at func(*engine.Engine) *bool) parameter {
	words := map[bool]string{true: "yes", false: "no"}
	return parameter{
		name: name,
		get:  func(e *engine.Engine, _ *settings) string { return words[*at(e)] },
		set: func(e *engine.Engine, _ *settings, v string) error {
			v = strings.ToLower(v)
			if v != words[true] && v != words[false] {
				return errSwitchParam
			}
			*at(e) = v == words[true]
			return nil
		},
	}
}

var retentionParam = parameter{
	name: "log-retention",
	get:  func(_ *engine.Engine, s *settings) string { return s.retention() },
	set: func(_ *engine.Engine, s *settings, v string) error {
		d, err := autosnap.ParseRetention(v)
		if err == nil {
			s.logRetention.Store(int64(d))
		}
		return err
	},
}

func (s *settings) retention() string {
	return autosnap.FormatRetention(time.Duration(s.logRetention.Load()))
}

var protectedParam = switchParam("protected-mode", func(s *settings) *atomic.Bool { return &s.Protected })

// switchParam is a switch kept in an atomic.
func switchParam(name string, at func(*settings) *atomic.Bool) parameter {
	return parameter{
		name: name,
		get: func(_ *engine.Engine, s *settings) string {
			if at(s).Load() {
				return "yes"
			}
			return "no"
		},
		set: func(_ *engine.Engine, s *settings, v string) error {
			v = strings.ToLower(v)
			if v != "yes" && v != "no" {
				return errSwitchParam
			}
			at(s).Store(v == "yes")
			return nil
		},
	}
}

func parseRange(v string, lo, hi int64) (int64, error) {
	n, err := strconv.ParseInt(v, 10, 64)
	if err != nil {
		return 0, errNotIntegerParam
	}
	if n < lo || n > hi {
		return 0, fmt.Errorf("argument must be between %d and %d inclusive", lo, hi)
	}
	return n, nil
}

// bytesParam is intParam for amounts of memory ("64mb").
func bytesParam(name string, lo, hi int64, at func(*settings) *atomic.Int64) parameter {
	p := intParam(name, lo, hi, at)
	p.set = func(_ *engine.Engine, s *settings, v string) error {
		n, err := parseMemory(v)
		if err != nil {
			return err
		}
		if n < lo || n > hi {
			return fmt.Errorf("argument must be between %d and %d inclusive", lo, hi)
		}
		at(s).Store(n)
		return nil
	}
	return p
}

// parseMemory reads "100", "10k", "10kb", "10m", "1gb"... as redis.conf does:
// k is 1000, kb is 1024.
func parseMemory(v string) (int64, error) {
	units := []struct {
		suffix string
		factor int64
	}{{"kb", 1 << 10}, {"mb", 1 << 20}, {"gb", 1 << 30}, {"k", 1e3}, {"m", 1e6}, {"g", 1e9}, {"b", 1}, {"", 1}}
	lower := strings.ToLower(v)
	for _, u := range units {
		digits, ok := strings.CutSuffix(lower, u.suffix)
		if !ok {
			continue
		}
		n, err := strconv.ParseInt(digits, 10, 64)
		if err != nil || n < 0 || n > (1<<62)/u.factor {
			return 0, errMemoryParam
		}
		return n * u.factor, nil
	}
	return 0, errMemoryParam
}

// limitParam is a limit of the keyspace's encodings; aliases are the names it
// had before Redis 7.
func limitParam(name string, at func(*keyspace.Config) *int) parameter {
	return limitParamFrom(0, name, at)
}

// limitParamFrom is limitParam of a limit that may be as low as lo.
func limitParamFrom(lo int64, name string, at func(*keyspace.Config) *int) parameter {
	return parameter{
		name: name,
		get:  func(e *engine.Engine, _ *settings) string { return strconv.Itoa(*at(e.Keyspace().Config())) },
		set: func(e *engine.Engine, _ *settings, v string) error {
			n, err := parseRange(v, lo, math.MaxInt32)
			if err == nil {
				*at(e.Keyspace().Config()) = int(n)
			}
			return err
		},
	}
}

// logLevels are Redis's words for how much is logged.
var logLevels = []struct {
	word  string
	level slog.Level
}{{"debug", slog.LevelDebug}, {"verbose", slog.LevelDebug + 2}, {"notice", slog.LevelInfo}, {"warning", slog.LevelWarn}, {"nothing", math.MaxInt}}

var logLevelParam = parameter{
	name: "loglevel",
	get: func(_ *engine.Engine, s *settings) (word string) {
		for _, l := range logLevels {
			if l.level <= s.logLevel.Level() {
				word = l.word
			}
		}
		return word
	},
	set: func(_ *engine.Engine, s *settings, v string) error {
		for _, l := range logLevels {
			if strings.EqualFold(v, l.word) {
				s.logLevel.Set(l.level)
				return nil
			}
		}
		return badValue("argument(s) must be one of the following: debug, verbose, notice, warning, nothing")
	},
}

var trackingParam = parameter{
	name: "tracking-table-max-keys",
	get:  func(e *engine.Engine, _ *settings) string { return strconv.FormatInt(e.TrackingMaxKeys(), 10) },
	set: func(e *engine.Engine, _ *settings, v string) error {
		n, err := parseRange(v, 0, math.MaxInt64)
		if err == nil {
			e.SetTrackingMaxKeys(n)
		}
		return err
	},
}

// notifyParameter is the one parameter that later primaries inherit from CONFIG SET: applications
// set it themselves, once.
const notifyParameter = "notify-keyspace-events"

func setNotify(e *engine.Engine, _ *settings, v string) error {
	if !e.SetNotify(v) {
		return badValue("Invalid event class character. Use 'Ag$lshzxeKEtmdn'.")
	}
	return nil
}

func getSparseMax(e *engine.Engine, _ *settings) string {
	return strconv.Itoa(e.Keyspace().Config().HLLSparseMaxBytes)
}

func setSparseMax(e *engine.Engine, _ *settings, v string) error {
	n, err := parseMemory(v)
	if err == nil {
		e.Keyspace().Config().HLLSparseMaxBytes = int(n)
	}
	return err
}

// sizeParam is a limit of the keyspace's encodings that parse reads.
func sizeParam(name string, parse func(string) (int64, error), at func(*keyspace.Config) *int) parameter {
	p := limitParam(name, at)
	p.set = func(e *engine.Engine, _ *settings, v string) error {
		n, err := parse(v)
		if err == nil {
			*at(e.Keyspace().Config()) = int(n)
		}
		return err
	}
	return p
}

// scriptBusyParam is after how many milliseconds a script is slow, under one of its names.
func scriptBusyParam(name string) parameter {
	return engineParam(name, 0, math.MaxInt64, (*engine.Engine).ScriptBusyAfter)
}

func fixedParam(name string, get func(*settings) string) parameter {
	return parameter{name: name, get: func(_ *engine.Engine, s *settings) string { return get(s) }}
}

// heldParam is a parameter that Redis can change and that has one value here. To
// set that one is fine: tools put back what they have read.
func heldParam(name, why string, get func(*settings) string) parameter {
	p := fixedParam(name, get)
	p.set = func(_ *engine.Engine, s *settings, v string) error {
		if v != get(s) {
			return badValue(why)
		}
		return nil
	}
	return p
}

// always is the get of a parameter with one value.
func always(value string) func(*settings) string { return func(*settings) string { return value } }

// parameters are all rows of CONFIG, by name in order.
var parameters = slices.SortedFunc(slices.Values(slices.Concat(idleParameters(), activeParameters, freshParameters, userParameters, tlsParameters)),
	func(a, b parameter) int { return strings.Compare(a.name, b.name) })

// activeParameters are those of what a node does.
var activeParameters = []parameter{
	heldParam("appendfsync", "every write is on disk on a quorum before its reply", always("always")),
	heldParam("appendonly", "every write is logged", always("yes")),
	// A snapshot is to the log what a rewrite is to Redis's.
	intParam("auto-aof-rewrite-percentage", 0, math.MaxInt32, func(s *settings) *atomic.Int64 { return &s.snapshotPercentage }),
	retentionParam,
	bytesParam("auto-aof-rewrite-min-size", 0, math.MaxInt64, func(s *settings) *atomic.Int64 { return &s.snapshotMinLog }),
	heldParam("bind", "Failed to bind to specified addresses: they are fixed when the node starts", func(s *settings) string { return s.bind }),
	{name: "client-output-buffer-limit", get: getOutputLimits, set: setOutputLimits},
	bytesParam("client-query-buffer-limit", 1<<20, 1<<30, func(s *settings) *atomic.Int64 { return &s.Engine.Query }),
	scriptBusyParam("busy-reply-threshold"),
	scriptBusyParam("lua-time-limit"),
	fixedParam("daemonize", always("no")),
	fixedParam("databases", func(s *settings) string { return strconv.Itoa(s.databases) }),
	fixedParam("enable-debug-command", func(s *settings) string { return s.debug }),
	limitParam("hash-max-listpack-entries", func(c *keyspace.Config) *int { return &c.HashMaxListpackEntries }),
	sizeParam("hash-max-listpack-value", parseMemory, func(c *keyspace.Config) *int { return &c.HashMaxListpackValue }),
	limitParam("hash-max-ziplist-entries", func(c *keyspace.Config) *int { return &c.HashMaxListpackEntries }),
	sizeParam("hash-max-ziplist-value", parseMemory, func(c *keyspace.Config) *int { return &c.HashMaxListpackValue }),
	{name: "hll-sparse-max-bytes", get: getSparseMax, set: setSparseMax},
	boolParam("latency-tracking", func(e *engine.Engine) *bool { return &e.Latency().Tracking }),
	percentilesParam,
	engineParam("latency-monitor-threshold", 0, math.MaxInt64, func(e *engine.Engine) *int64 { return &e.Latency().Threshold }),
	limitParam("lfu-decay-time", func(c *keyspace.Config) *int { return &c.LFUDecayTime }),
	limitParam("lfu-log-factor", func(c *keyspace.Config) *int { return &c.LFULogFactor }),
	// Redis compresses the inner nodes of lists from this depth on. Here it is only kept:
	// nodes are never compressed.
	intParam("list-compress-depth", 0, math.MaxInt32, func(s *settings) *atomic.Int64 { return &s.listCompress }),
	limitParamFrom(math.MinInt32, "list-max-listpack-size", func(c *keyspace.Config) *int { return &c.ListMaxListpackSize }),
	limitParamFrom(math.MinInt32, "list-max-ziplist-size", func(c *keyspace.Config) *int { return &c.ListMaxListpackSize }),
	logLevelParam,
	{name: "maxclients", get: maxClientsParam.get, set: setMaxClients},
	maxMemoryParam,
	{name: "maxmemory-clients", get: getClientShare, set: setClientShare},
	maxMemoryPolicyParam,
	engineParam("maxmemory-eviction-tenacity", 0, 100, (*engine.Engine).EvictionTenacity),
	engineParam("maxmemory-samples", 1, math.MaxInt32, (*engine.Engine).MaxMemorySamples),
	heldParam("port", "Unable to listen on this port: it is fixed when the node starts", func(s *settings) string { return strconv.Itoa(s.port) }),
	bytesParam("proto-max-bulk-len", 1<<20, 512<<20, func(s *settings) *atomic.Int64 { return &s.Engine.Bulk }),
	{name: notifyParameter, get: func(e *engine.Engine, _ *settings) string { return e.Notify() }, set: setNotify},
	protectedParam,
	limitParam("set-max-intset-entries", func(c *keyspace.Config) *int { return &c.SetMaxIntsetEntries }),
	limitParam("set-max-listpack-entries", func(c *keyspace.Config) *int { return &c.SetMaxListpackEntries }),
	sizeParam("set-max-listpack-value", parseMemory, func(c *keyspace.Config) *int { return &c.SetMaxListpackValue }),
	engineParam("slowlog-log-slower-than", -1, math.MaxInt64, func(e *engine.Engine) *int64 { return &e.Slowlog().SlowerThan }),
	engineParam("slowlog-max-len", 0, math.MaxInt64, func(e *engine.Engine) *int64 { return &e.Slowlog().MaxLen }),
	sizeParam("stream-node-max-bytes", parseMemory, func(c *keyspace.Config) *int { return &c.StreamNodeMaxBytes }),
	sizeParam("stream-node-max-entries", func(v string) (int64, error) { return parseRange(v, 0, math.MaxInt64) },
		func(c *keyspace.Config) *int { return &c.StreamNodeMaxEntries }),
	intParam("tcp-keepalive", 0, 1<<31-1, func(s *settings) *atomic.Int64 { return &s.TCPKeepAlive }),
	trackingParam,
	intParam("timeout", 0, 1<<31-1, func(s *settings) *atomic.Int64 { return &s.Timeout }),
	limitParam("zset-max-listpack-entries", func(c *keyspace.Config) *int { return &c.ZSetMaxListpackEntries }),
	sizeParam("zset-max-listpack-value", parseMemory, func(c *keyspace.Config) *int { return &c.ZSetMaxListpackValue }),
	limitParam("zset-max-ziplist-entries", func(c *keyspace.Config) *int { return &c.ZSetMaxListpackEntries }),
	sizeParam("zset-max-ziplist-value", parseMemory, func(c *keyspace.Config) *int { return &c.ZSetMaxListpackValue }),
}
