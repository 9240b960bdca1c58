package node

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/stats"
	"github.com/redoubtdb/redoubt/node/memory/eviction"
	"github.com/redoubtdb/redoubt/node/server"
	"github.com/redoubtdb/redoubt/relay/cluster"
)

// binding says where a node keeps the value of a setting. Both functions are called with the engine's lock held.
type binding struct {
	get func(*engine.Engine, *settings) string
	// set stores a value that the setting's kind has accepted. It is nil if the setting cannot be changed.
	set func(*engine.Engine, *settings, config.Value) error
	// preset says that the initial value comes from elsewhere, so that newSettings must not call set.
	preset bool
}

// notifyParameter is the one setting that later primaries inherit from CONFIG SET, because applications
// set it themselves, once.
const notifyParameter = "notify-keyspace-events"

// Values of acl-pubsub-default.
const (
	resetChannels = "resetchannels"
	allChannels   = "allchannels"
)

// bindings has an entry for each setting that CONFIG shows and that has an effect or a computed value.
var bindings = map[string]binding{
	"bind":     shown(func(s *settings) string { return s.bind }),
	"port":     shown(func(s *settings) string { return strconv.Itoa(s.port) }),
	"tls-port": shown(func(s *settings) string { return strconv.Itoa(s.tlsPort) }),

	"cluster-enabled":                 {get: getClusterEnabled},
	"cluster-announce-ip":             announcedText(func(e *cluster.Endpoint) *string { return &e.IP }),
	"cluster-announce-hostname":       announcedText(func(e *cluster.Endpoint) *string { return &e.Hostname }),
	"cluster-announce-port":           announcedPort(func(e *cluster.Endpoint) *int { return &e.Port }),
	"cluster-announce-tls-port":       announcedPort(func(e *cluster.Endpoint) *int { return &e.TLSPort }),
	"cluster-preferred-endpoint-type": {get: getEndpointType, set: setEndpointType},
	"cluster-hold-timeout":            engineInt(func(e *engine.Engine) *int64 { return &e.Router.Settings.HoldTimeout }),
	"cluster-slot-stats-enabled":      engineSwitch(func(e *engine.Engine) *bool { return &e.Router.Settings.SlotStats }),

	"tls-auth-clients": tlsBinding("tls-auth-clients", func(t *tlsfiles.Server) *string { return &t.AuthClients }),
	"tls-ca-cert-file": tlsBinding("tls-ca-cert-file", func(t *tlsfiles.Server) *string { return &t.CACertFile }),
	"tls-cert-file":    tlsBinding("tls-cert-file", func(t *tlsfiles.Server) *string { return &t.CertFile }),
	"tls-ciphers":      tlsBinding("tls-ciphers", func(t *tlsfiles.Server) *string { return &t.Ciphers }),
	"tls-key-file":     tlsBinding("tls-key-file", func(t *tlsfiles.Server) *string { return &t.KeyFile }),
	"tls-protocols":    tlsBinding("tls-protocols", func(t *tlsfiles.Server) *string { return &t.Protocols }),

	"requirepass":        {get: getPassword, set: setPassword, preset: true},
	"acl-pubsub-default": {get: getChannelDefault, set: setChannelDefault, preset: true},
	"aclfile":            {get: func(e *engine.Engine, _ *settings) string { return e.Users.File() }},
	"acllog-max-len": accessors(
		func(e *engine.Engine) int64 { return e.Users.LogMax() },
		func(e *engine.Engine, n int64) { e.Users.SetLogMax(n) }),
	"protected-mode":       atomicSwitch(func(s *settings) *atomic.Bool { return &s.Protected }),
	"sidecar-relays":       atomicSwitch(func(s *settings) *atomic.Bool { return &s.SidecarRelays }),
	"enable-debug-command": shown(func(s *settings) string { return s.debug }),

	"segment-size": shown(func(s *settings) string { return strconv.FormatInt(s.segmentSize, 10) }),
	"head-limit":   shown(func(s *settings) string { return strconv.FormatInt(s.headLimit, 10) }),
	"lease-ttl":    shown(func(s *settings) string { return s.leaseTTL.String() }),

	"follow-etcd-leader":    atomicSwitch(func(s *settings) *atomic.Bool { return &s.followEtcdLeader }),
	"resume-connections":    atomicSwitch(func(s *settings) *atomic.Bool { return &s.ResumeConnections }),
	"standby-disconnect":    {get: func(_ *engine.Engine, s *settings) string { return s.standbyDisconnect }, set: setStandbyDisconnect},
	"replica-fresh-reads":   engineSwitch((*engine.Engine).FreshByDefault),
	"replica-fresh-timeout": atomicInt(func(s *settings) *atomic.Int64 { return &s.engine.Fresh.Timeout }),

	"auto-aof-rewrite-percentage": preset(atomicInt(func(s *settings) *atomic.Int64 { return &s.snapshotPercentage })),
	"auto-aof-rewrite-min-size":   preset(atomicInt(func(s *settings) *atomic.Int64 { return &s.snapshotMinLog })),
	"log-retention": preset(formatted(
		func(s *settings) *atomic.Int64 { return &s.logRetention },
		func(s *settings) string { return s.retention() })),

	"verify-interval":    {get: func(_ *engine.Engine, s *settings) string { return s.verifyInterval }, set: setVerifyInterval},
	"verify-cpu-percent": atomicInt(func(s *settings) *atomic.Int64 { return &s.verify.CPUPercent }),

	"databases":                   shown(func(s *settings) string { return strconv.Itoa(s.databases) }),
	"maxmemory":                   {get: getMaxMemory, set: setMaxMemory},
	"maxmemory-policy":            {get: getEvictionPolicy, set: setEvictionPolicy},
	"maxmemory-samples":           engineInt((*engine.Engine).MaxMemorySamples),
	"maxmemory-eviction-tenacity": engineInt((*engine.Engine).EvictionTenacity),
	"lfu-log-factor":              keyspaceInt(func(c *keyspace.Config) *int { return &c.LFULogFactor }),
	"lfu-decay-time":              keyspaceInt(func(c *keyspace.Config) *int { return &c.LFUDecayTime }),

	"activedefrag":                  lockedSwitch(func(s *settings) *bool { return &s.defrag.Enabled }),
	"active-defrag-ignore-bytes":    lockedInt(func(s *settings) *int64 { return &s.defrag.IgnoreBytes }),
	"active-defrag-threshold-lower": lockedInt(func(s *settings) *int64 { return &s.defrag.ThresholdLower }),
	"active-defrag-threshold-upper": lockedInt(func(s *settings) *int64 { return &s.defrag.ThresholdUpper }),
	"active-defrag-cycle-min":       lockedInt(func(s *settings) *int64 { return &s.defrag.CycleMin }),
	"active-defrag-cycle-max":       lockedInt(func(s *settings) *int64 { return &s.defrag.CycleMax }),

	"maxclients": {get: getMaxClients, set: setMaxClients, preset: true},
	"maxmemory-clients": formatted(
		func(s *settings) *atomic.Int64 { return &s.ClientShare },
		func(s *settings) string { return config.FormatSizeOrPercent(s.ClientShare.Load()) }),
	"client-output-buffer-limit": {get: getOutputLimits, set: setOutputLimits},
	"client-query-buffer-limit":  atomicInt(func(s *settings) *atomic.Int64 { return &s.Engine.Query }),
	"module-dialect":             {get: getDialect, set: setDialect},
	"replica-implicit-readonly":  engineSwitch(func(e *engine.Engine) *bool { return &e.ImplicitReadonly }),
	"proto-max-bulk-len":         atomicInt(func(s *settings) *atomic.Int64 { return &s.Engine.Bulk }),
	"timeout":                    atomicInt(func(s *settings) *atomic.Int64 { return &s.Timeout }),
	"tcp-keepalive":              atomicInt(func(s *settings) *atomic.Int64 { return &s.TCPKeepAlive }),
	"tracking-table-max-keys":    accessors(trackingMaxKeys, setTrackingMaxKeys),
	notifyParameter:              {get: getNotify, set: setNotify},
	"busy-reply-threshold":       engineInt((*engine.Engine).ScriptBusyAfter),
	"script-time-limit":          atomicInt(func(s *settings) *atomic.Int64 { return &s.Engine.ScriptTime }),
	"max-effects-size":           atomicInt(func(s *settings) *atomic.Int64 { return &s.Engine.Effects }),

	"hash-max-listpack-entries": keyspaceInt(func(c *keyspace.Config) *int { return &c.HashMaxListpackEntries }),
	"hash-max-listpack-value":   keyspaceInt(func(c *keyspace.Config) *int { return &c.HashMaxListpackValue }),
	"list-max-listpack-size":    keyspaceInt(func(c *keyspace.Config) *int { return &c.ListMaxListpackSize }),
	"list-compress-depth":       atomicInt(func(s *settings) *atomic.Int64 { return &s.listCompress }),
	"set-max-intset-entries":    keyspaceInt(func(c *keyspace.Config) *int { return &c.SetMaxIntsetEntries }),
	"set-max-listpack-entries":  keyspaceInt(func(c *keyspace.Config) *int { return &c.SetMaxListpackEntries }),
	"set-max-listpack-value":    keyspaceInt(func(c *keyspace.Config) *int { return &c.SetMaxListpackValue }),
	"zset-max-listpack-entries": keyspaceInt(func(c *keyspace.Config) *int { return &c.ZSetMaxListpackEntries }),
	"zset-max-listpack-value":   keyspaceInt(func(c *keyspace.Config) *int { return &c.ZSetMaxListpackValue }),
	"stream-node-max-bytes":     keyspaceInt(func(c *keyspace.Config) *int { return &c.StreamNodeMaxBytes }),
	"stream-node-max-entries":   keyspaceInt(func(c *keyspace.Config) *int { return &c.StreamNodeMaxEntries }),
	"hll-sparse-max-bytes":      keyspaceInt(func(c *keyspace.Config) *int { return &c.HLLSparseMaxBytes }),

	"loglevel":                  {get: getLogLevel, set: setLogLevel},
	"slowlog-log-slower-than":   engineInt(func(e *engine.Engine) *int64 { return &e.Stats().Slowlog.SlowerThan }),
	"slowlog-max-len":           engineInt(func(e *engine.Engine) *int64 { return &e.Stats().Slowlog.MaxLen }),
	"latency-monitor-threshold": engineInt(func(e *engine.Engine) *int64 { return &e.Stats().Latency.Threshold }),
	"latency-tracking":          engineSwitch(func(e *engine.Engine) *bool { return &e.Stats().Latency.Tracking }),
	stats.PercentilesParam: {
		get: func(e *engine.Engine, _ *settings) string { return e.Stats().Percentiles() },
		set: func(e *engine.Engine, _ *settings, v config.Value) error { return e.Stats().SetPercentiles(v.Text) },
	},

	"replicaof":   {get: getReplicaOf},
	"dir":         shown(func(*settings) string { return workingDir() }),
	"io-threads":  shown(func(s *settings) string { return strconv.Itoa(s.ioThreads) }),
	"tcp-backlog": shown(func(*settings) string { return listenBacklog() }),
}

func preset(b binding) binding {
	b.preset = true
	return b
}

// shown binds a setting that cannot be changed at run time.
func shown(get func(*settings) string) binding {
	return binding{get: func(_ *engine.Engine, s *settings) string { return get(s) }}
}

// formatted binds a number in an atomic that CONFIG GET shows in a notation of its own.
func formatted(at func(*settings) *atomic.Int64, get func(*settings) string) binding {
	b := shown(get)
	b.set = func(_ *engine.Engine, s *settings, v config.Value) error {
		at(s).Store(v.Int)
		return nil
	}
	return b
}

func atomicInt(at func(*settings) *atomic.Int64) binding {
	return formatted(at, func(s *settings) string { return strconv.FormatInt(at(s).Load(), 10) })
}

func atomicSwitch(at func(*settings) *atomic.Bool) binding {
	b := shown(func(s *settings) string { return config.FormatSwitch(at(s).Load()) })
	b.set = func(_ *engine.Engine, s *settings, v config.Value) error {
		at(s).Store(v.On())
		return nil
	}
	return b
}

// lockedInt binds a number that the engine's lock guards.
func lockedInt(at func(*settings) *int64) binding {
	b := shown(func(s *settings) string { return strconv.FormatInt(*at(s), 10) })
	b.set = func(_ *engine.Engine, s *settings, v config.Value) error {
		*at(s) = v.Int
		return nil
	}
	return b
}

func lockedSwitch(at func(*settings) *bool) binding {
	b := shown(func(s *settings) string { return config.FormatSwitch(*at(s)) })
	b.set = func(_ *engine.Engine, s *settings, v config.Value) error {
		*at(s) = v.On()
		return nil
	}
	return b
}

// accessors binds a number that the engine keeps behind a getter and a setter.
func accessors(get func(*engine.Engine) int64, set func(*engine.Engine, int64)) binding {
	return binding{
		get: func(e *engine.Engine, _ *settings) string { return strconv.FormatInt(get(e), 10) },
		set: func(e *engine.Engine, _ *settings, v config.Value) error {
			set(e, v.Int)
			return nil
		},
	}
}

func engineInt[N int | int64](at func(*engine.Engine) *N) binding {
	return accessors(func(e *engine.Engine) int64 { return int64(*at(e)) }, func(e *engine.Engine, n int64) { *at(e) = N(n) })
}

func keyspaceInt(at func(*keyspace.Config) *int) binding {
	return engineInt(func(e *engine.Engine) *int { return at(e.Keyspace().Config()) })
}

func engineSwitch(at func(*engine.Engine) *bool) binding {
	return lockedSwitch(func(s *settings) *bool { return at(s.engine) })
}

// hiddenValue is what CONFIG GET shows in place of a secret.
const hiddenValue = "(set)"

// storedValue binds a setting without effect. Of a secret it keeps only that there is one.
func storedValue(d *config.Setting) binding {
	return binding{
		get: func(_ *engine.Engine, s *settings) string {
			if v, ok := s.stored[d.Name]; ok {
				return v
			}
			return d.Default
		},
		set: func(_ *engine.Engine, s *settings, v config.Value) error {
			if d.Kind.Type == config.TypeSecret && v.Text != "" {
				v.Text = hiddenValue
			}
			s.stored[d.Name] = v.Text
			return nil
		},
	}
}

// getPassword cannot show the password as Redis does, because only its hash is kept.
func getPassword(e *engine.Engine, _ *settings) string {
	if e.Users.HasPassword() {
		return hiddenValue
	}
	return ""
}

func setPassword(e *engine.Engine, _ *settings, v config.Value) error {
	if e.Users.Managed() {
		return badValue("the users of this cluster are managed")
	}
	e.Users.SetPassword(v.Text)
	return nil
}

func getChannelDefault(e *engine.Engine, _ *settings) string {
	if e.Users.AllChannels() {
		return allChannels
	}
	return resetChannels
}

func setChannelDefault(e *engine.Engine, _ *settings, v config.Value) error {
	e.Users.SetAllChannels(v.Text == allChannels)
	return nil
}

func getMaxMemory(_ *engine.Engine, s *settings) string {
	return strconv.FormatInt(s.Engine.Memory.Load(), 10)
}

func setMaxMemory(e *engine.Engine, s *settings, v config.Value) error {
	s.Engine.Memory.Store(v.Int)
	e.EvictSoon()
	return nil
}

func getEvictionPolicy(e *engine.Engine, _ *settings) string { return e.MaxMemoryPolicy().String() }

func setEvictionPolicy(e *engine.Engine, _ *settings, v config.Value) error {
	e.SetMaxMemoryPolicy(eviction.PolicyOf(v.Text))
	return nil
}

func getMaxClients(_ *engine.Engine, s *settings) string {
	return strconv.FormatInt(s.MaxClients.Load(), 10)
}

// setMaxClients refuses a number that the limit on open files has no room for.
func setMaxClients(_ *engine.Engine, s *settings, v config.Value) error {
	if v.Int > s.ClientFiles {
		return badValue(fmt.Sprintf("The operating system is not able to handle the specified number of clients, try with %d", s.ClientFiles))
	}
	s.MaxClients.Store(v.Int)
	return nil
}

var clientClasses = []string{server.ClassNormal: "normal", server.ClassReplica: "slave", server.ClassPubSub: "pubsub"}

func getOutputLimits(_ *engine.Engine, s *settings) string {
	var parts []string
	for class, l := range s.Output.Load() {
		parts = append(parts, fmt.Sprintf("%s %d %d %d", clientClasses[class], l.Hard, l.Soft, int64(l.SoftFor/time.Second)))
	}
	return strings.Join(parts, " ")
}

// setOutputLimits leaves the classes that the value does not name as they are.
func setOutputLimits(_ *engine.Engine, s *settings, v config.Value) error {
	limits, err := config.ParseOutputLimits(v.Text)
	if err != nil {
		return err
	}
	next := *s.Output.Load()
	for _, l := range limits {
		next[slices.Index(clientClasses, l.Class)] = server.OutputLimit{Hard: l.Hard, Soft: l.Soft, SoftFor: l.SoftFor}
	}
	s.Output.Store(&next)
	return nil
}

func trackingMaxKeys(e *engine.Engine) int64       { return e.Tracker.MaxKeys() }
func setTrackingMaxKeys(e *engine.Engine, n int64) { e.Tracker.SetMaxKeys(n) }

func getNotify(e *engine.Engine, _ *settings) string { return e.Notifier.Events() }

func setNotify(e *engine.Engine, _ *settings, v config.Value) error {
	if !e.Notifier.SetEvents(v.Text) {
		return badValue("Invalid event class character.")
	}
	return nil
}

// logLevels are Redis's log levels, from the most to the least verbose.
var logLevels = []struct {
	word  string
	level slog.Level
}{{"debug", slog.LevelDebug}, {"verbose", slog.LevelDebug + 2}, {"notice", slog.LevelInfo}, {"warning", slog.LevelWarn}, {"nothing", math.MaxInt}}

func getLogLevel(_ *engine.Engine, s *settings) (word string) {
	for _, l := range logLevels {
		if l.level <= s.logLevel.Level() {
			word = l.word
		}
	}
	return word
}

func setLogLevel(_ *engine.Engine, s *settings, v config.Value) error {
	for _, l := range logLevels {
		if v.Text == l.word {
			s.logLevel.Set(l.level)
		}
	}
	return nil
}

// getReplicaOf names the primary, although no replica is configured with it.
func getReplicaOf(e *engine.Engine, s *settings) string {
	if e.Role() == RolePrimary || s.primary == nil {
		return ""
	}
	return s.primary()
}

var workingDir = sync.OnceValue(func() string {
	dir, _ := os.Getwd() // empty if it was removed
	return dir
})

// listenBacklog is the system's limit on connections that wait to be accepted.
var listenBacklog = sync.OnceValue(func() string {
	b, _ := os.ReadFile("/proc/sys/net/core/somaxconn") // only Linux has it
	return cmp.Or(strings.TrimSpace(string(b)), "128")
})
