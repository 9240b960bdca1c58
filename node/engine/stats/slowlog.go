package stats

import (
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/node/engine/redact"
)

// Bounds of what the slow log keeps of a command, Redis's.
const (
	slowArgs   = 32
	slowArgLen = 128
)

// Slowlog keeps the newest commands that took long.
type Slowlog struct {
	SlowerThan int64 // microseconds, negative: nothing is kept
	MaxLen     int64
	nextID     int64
	entries    []slowEntry // the newest last
}

type slowEntry struct {
	id     int64
	at     int64 // Unix seconds
	took   time.Duration
	args   []string
	addr   string
	client string
}

// Takes reports whether a command of this duration is kept.
func (l *Slowlog) Takes(d time.Duration) bool {
	return l.SlowerThan >= 0 && d.Microseconds() >= l.SlowerThan
}

func (l *Slowlog) add(e slowEntry) {
	e.id = l.nextID
	l.entries = append(l.entries, e)
	l.nextID++
	if over := len(l.entries) - int(min(l.MaxLen, int64(len(l.entries)))); over > 0 {
		l.entries = append([]slowEntry(nil), l.entries[over:]...)
	}
}

// ShownArgs are the arguments as people may see them: shortened, and without
// passwords.
func ShownArgs(cmd *command.Command, args [][]byte) []string {
	return redact.Args(args, redact.Secrets(cmd, args), slowArgs, slowArgLen)
}

// Report returns the newest entries for an observer.
func (l *Slowlog) Report() *insight.Keys {
	k := &insight.Keys{SlowerThan: float64(l.SlowerThan) / 1e6}
	newest := l.entries[max(0, len(l.entries)-insight.Top):]
	for _, s := range slices.Backward(newest) {
		slow := insight.Slow{
			Time: time.Unix(s.at, 0).UTC(), Took: s.took.Seconds(), Command: strings.ToUpper(s.args[0]),
			Client: strings.TrimSpace(s.addr + " " + insight.Shown(s.client)),
		}
		for _, a := range s.args[1:] {
			slow.Arguments = append(slow.Arguments, printable.Line(a))
		}
		k.Slow = append(k.Slow, slow)
	}
	return k
}

func slowlogRow(with func(handler) func(*command.Ctx)) *command.Command {
	const flags = command.Admin | command.Loading | command.Stale
	return &command.Command{
		Name: "slowlog", Summary: "Commands about the log of slow commands",
		Group: "server", Since: "2.2.12", Arity: -2,
		Sub: []*command.Command{
			{Name: "get", Summary: "Returns the newest slow commands",
				Since: "2.2.12", Arity: -2, Flags: flags | command.Polled | command.Repeatable, Handler: with(slowlogGet),
				Tips: []string{"request_policy:all_nodes", "nondeterministic_output"}},
			{Name: "len", Summary: "Returns the number of slow commands that are kept",
				Since: "2.2.12", Arity: 2, Flags: flags | command.Polled | command.Repeatable,
				Tips:    []string{"request_policy:all_nodes", "response_policy:agg_sum", "nondeterministic_output"},
				Handler: with(func(s *Stats, x *command.Ctx) { x.Out.Int(int64(len(s.Slowlog.entries))) })},
			{Name: "reset", Summary: "Forgets the slow commands",
				Since: "2.2.12", Arity: 2, Flags: flags,
				Tips:    []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
				Handler: with(func(s *Stats, x *command.Ctx) { s.Slowlog.entries = nil; x.Out.OK() })},
			{Name: "help", Summary: "Explains the subcommands",
				Since: "6.2.0", Arity: 2, Flags: command.Loading | command.Stale,
				Handler: func(x *command.Ctx) { x.Help(slowlogHelp...) }},
		},
	}
}

var slowlogHelp = []string{
	"GET [<count>]",
	"    Return top <count> entries from the slowlog (default: 10, -1 mean all).",
	"    Entries are made of:",
	"    id, timestamp, time in microseconds, arguments array, client IP and port,",
	"    client name",
	"LEN",
	"    Return the length of the slowlog.",
	"RESET",
	"    Reset the slowlog.",
}

func slowlogGet(s *Stats, x *command.Ctx) {
	l := &s.Slowlog
	count := int64(10)
	switch len(x.Args) {
	case 2:
	case 3:
		n, ok := resp.ParseInt(x.Args[2])
		if !ok || n < -1 {
			x.Out.Error("ERR count should be greater than or equal to -1")
			return
		}
		if count = n; n == -1 {
			count = int64(len(l.entries))
		}
	default:
		x.Out.Error("ERR unknown subcommand or wrong number of arguments for '" + string(x.Args[1]) + "'. Try SLOWLOG HELP.")
		return
	}
	count = min(count, int64(len(l.entries)))
	x.Out.Array(int(count))
	for i := range int(count) {
		e := &l.entries[len(l.entries)-1-i]
		x.Out.Array(6)
		x.Out.Int(e.id)
		x.Out.Int(e.at)
		x.Out.Int(e.took.Microseconds())
		x.Out.Array(len(e.args))
		for _, a := range e.args {
			x.Out.BulkString(a)
		}
		x.Out.BulkString(e.addr)
		x.Out.BulkString(e.client)
	}
}
