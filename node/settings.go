package node

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/config/autosnap"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/mem/memlimit"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/memory/defrag"
	"github.com/redoubtdb/redoubt/node/ops/snapshotter"
	"github.com/redoubtdb/redoubt/node/ops/verifier"
	"github.com/redoubtdb/redoubt/node/server"
	"github.com/redoubtdb/redoubt/relay/cluster"
)

// settings holds the values that CONFIG GET shows and CONFIG SET changes, except those that the engine keeps.
// Package config declares the settings, and bindings connects each to its value.
type settings struct {
	server.Settings
	engine *engine.Engine

	listCompress atomic.Int64      // list-compress-depth
	stored       map[string]string // values that were set of settings without effect; guarded by the engine's lock

	snapshotPercentage atomic.Int64 // auto-aof-rewrite-percentage: see SnapshotConfig's LogPercentage
	snapshotMinLog     atomic.Int64 // auto-aof-rewrite-min-size
	logRetention       atomic.Int64 // a time.Duration

	followEtcdLeader  atomic.Bool
	defrag            defrag.Settings
	verify            verifier.Settings
	standbyDisconnect string // guarded by the engine's lock
	verifyInterval    string // as it was given; guarded by the engine's lock

	cluster      string
	managed      bool        // a control plane owns the settings
	groupApplied atomic.Bool // the managed parameters have been read

	segmentSize, headLimit int64
	leaseTTL               time.Duration

	clusterEnabled  bool
	announced       atomic.Pointer[cluster.Endpoint] // the cluster-announce-* settings; never nil
	endpointChanged func()                           // is told of their change, with the engine's lock held; may be nil

	primary        func() string // its "host port"; "": there is none
	databases      int
	ioThreads      int    // event loops, or without them the CPUs that serve clients
	ioThreadsGiven string // at start
	debug          string // enable-debug-command: no, yes or local
	port           int    // 0: only TLS is served
	tlsPort        int    // 0: TLS is not served
	bind           string
	log            *slog.Logger
	logLevel       *slog.LevelVar

	tlsFiles    *tlsfiles.Keeper // nil: TLS is not served
	tlsStaged   *tlsfiles.Server // changes of the CONFIG SET in progress
	tlsStagedBy string           // the first parameter that staged one
}

// newSettings gives every setting its initial value: the one in c, which has passed Check, or else its default.
func newSettings(c *Config, ln server.Listeners, e *engine.Engine, log *slog.Logger) *settings {
	s := &settings{
		engine: e, stored: map[string]string{}, databases: c.Databases, debug: c.EnableDebugCommand,
		port: port(ln.Addr()), tlsPort: port(ln.TLSAddr()), bind: bind(ln), tlsFiles: ln.Files,
		log: log, logLevel: cmp.Or(c.LogLevel, &slog.LevelVar{}), cluster: c.Cluster, managed: c.ManagedParameters,
	}
	s.Init()
	s.segmentSize, s.headLimit, s.leaseTTL = c.SegmentSize, c.HeadLimit, c.LeaseTTL
	s.ioThreads, s.ioThreadsGiven = cmp.Or(c.eventLoops(), runtime.GOMAXPROCS(0)), strconv.Itoa(c.IOThreads)
	s.ClientFiles = mostClients() - c.sentinelClients()
	s.clusterEnabled = c.ClusterEnabled
	s.announced.Store(&cluster.Endpoint{})
	s.Memory, s.Engine = memlimit.Available(), &e.Limits
	e.Limits.Reply = s.ReplyLimit
	e.Limits.Process.Store(s.Memory)
	e.Limits.Script.Store(min(engine.MaxScriptMemory, s.Memory/8))
	s.MaxClients.Store(min(int64(c.MaxClients), s.ClientFiles))
	s.ClientShare.Store(s.DefaultClientShare())
	s.snapshotPercentage.Store(c.Snapshots.LogPercentage)
	s.snapshotMinLog.Store(c.Snapshots.MinLog)
	s.logRetention.Store(int64(c.Snapshots.Retention.For))

	given := config.FieldsOf(c)
	for d := range config.In(config.Runtime) {
		b, value := bindings[d.Name], cmp.Or(given.Text(d.Name), d.Default)
		if b.set == nil || b.preset || value == "" {
			continue
		}
		if err := s.set(d.Name, value); err != nil {
			panic(fmt.Sprintf("node: initial value of %s: %v", d.Name, err))
		}
	}
	return s
}

func (s *settings) retention() string {
	return autosnap.FormatRetention(time.Duration(s.logRetention.Load()))
}

func (s *settings) snapshots() snapshotter.Settings {
	return snapshotter.Settings{
		LogPercentage: s.snapshotPercentage.Load(), MinLog: s.snapshotMinLog.Load(), Retention: time.Duration(s.logRetention.Load()),
	}
}

// asShown returns a setting's value as CONFIG GET would show it.
func asShown(name, value string) string {
	kind := config.Lookup(name).Kind
	if d, err := time.ParseDuration(value); err == nil && kind.Type == config.TypeDuration {
		return d.String()
	}
	if v, err := kind.Parse(value); err == nil && kind.Type == config.TypeSize {
		return v.Text
	}
	return value
}

// Errors of set.
var (
	errNoParameter    = errors.New("there is no such parameter")
	errStartParameter = errors.New("it can be set only when a node starts")
)

// set changes one setting. The engine's lock is held.
func (s *settings) set(name, value string) error {
	p, ok := findParameter(name)
	switch {
	case !ok:
		return errNoParameter
	case p.set == nil:
		return errStartParameter
	}
	return p.set(s.engine, s, value)
}

// change is one name and value of a CONFIG SET.
type change struct {
	parameter
	value string
}

// setAll applies all changes or none. With an error it returns the name to report. The engine's lock is held.
func (s *settings) setAll(changes []change) (failed string, err error) {
	e := s.engine
	restorePassword := e.Users.Password() // CONFIG GET does not show it
	var undo []change
	defer func() {
		if err == nil {
			return
		}
		for _, c := range slices.Backward(undo) { // two of them may be aliases
			_ = c.set(e, s, c.value) // it had this value before
		}
		restorePassword()
		s.tlsStaged = nil
	}()
	for _, c := range changes {
		before := c.get(e, s)
		if d := config.Lookup(c.name); s.managed && d.Owned() {
			if err := checkUnchanged(d, before, c.value, s.cluster); err != nil {
				return c.name, err
			}
			continue
		}
		if err := c.set(e, s, c.value); err != nil {
			return c.name, err
		}
		undo = append(undo, change{c.parameter, before})
	}
	if name, err := s.applyStaged(); err != nil {
		return name, err
	}
	if slices.ContainsFunc(changes, func(c change) bool { return c.name == notifyParameter }) {
		e.Notifier.MarkSetByClient()
	}
	return "", nil
}

// checkUnchanged refuses a new value for a setting that the control plane owns. The current value is accepted, because
// tools write back what they have read, and applications set what they depend on.
func checkUnchanged(d *config.Setting, current, value, cluster string) error {
	changes, err := d.Changes(current, value)
	if err != nil {
		return err
	}
	if changes {
		return badValue("the control plane manages this setting: " + d.HowToChange(cluster))
	}
	return nil
}

// parameter is a setting as CONFIG presents it, under one of its names.
type parameter struct {
	name string
	get  func(*engine.Engine, *settings) string
	// set validates and stores a value. It is nil if the setting cannot be changed at run time. Its error
	// completes Redis's "CONFIG SET failed" reply.
	set func(e *engine.Engine, s *settings, value string) error
}

// parameters are all that CONFIG knows, sorted by name.
var parameters = func() (all []parameter) {
	for d := range config.In(config.ConfigGet) {
		p := newParameter(d, bindings[d.Name])
		for _, p.name = range d.Names() {
			all = append(all, p)
		}
	}
	slices.SortFunc(all, func(a, b parameter) int { return strings.Compare(a.name, b.name) })
	return all
}()

func findParameter(name string) (parameter, bool) {
	i, ok := slices.BinarySearchFunc(parameters, name, func(p parameter, name string) int { return strings.Compare(p.name, name) })
	if !ok {
		return parameter{}, false
	}
	return parameters[i], true
}

// newParameter joins a declaration and its binding. A setting that is fixed or has no effect needs no binding.
func newParameter(d *config.Setting, b binding) parameter {
	fallback := storedValue(d)
	p := parameter{get: b.get}
	if p.get == nil {
		p.get = fallback.get
	}
	if b.set == nil {
		b.set = fallback.set
	}
	switch get := p.get; {
	case !d.In(config.Runtime):
	case d.Fixed != "":
		p.set = func(e *engine.Engine, s *settings, text string) error {
			if d.Kind.IsSwitch() {
				v, err := d.Kind.Parse(text)
				if err != nil {
					return err
				}
				text = v.Text
			}
			if text != get(e, s) {
				return badValue(d.Fixed)
			}
			return nil
		}
	default:
		p.set = func(e *engine.Engine, s *settings, text string) error {
			v, err := d.Kind.Parse(text)
			if err != nil {
				return err
			}
			return b.set(e, s, v)
		}
	}
	return p
}

// badValue is why a value was refused, worded as the end of a reply.
type badValue string

func (b badValue) Error() string { return string(b) }
