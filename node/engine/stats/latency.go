package stats

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
)

// latencyKept is how many samples of an event are kept.
const latencyKept = 160

// Latency keeps when what took how long, for events that took at least
// Threshold.
type Latency struct {
	Tracking  bool  // latency-tracking: histograms of commands are kept
	Threshold int64 // milliseconds, 0: nothing is kept
	events    map[string]*latencyEvent
}

type latencyEvent struct {
	samples []latencySample // the newest last, at most one a second
	max     int64           // milliseconds, since LATENCY RESET
}

type latencySample struct{ at, ms int64 } // Unix seconds, milliseconds

// Add keeps an event that began at a time in Unix milliseconds. It counts for the
// second in which it ended.
func (m *Latency) Add(event string, began int64, took time.Duration) {
	ms := took.Milliseconds()
	if m.Threshold == 0 || ms < m.Threshold {
		return
	}
	if m.events == nil {
		m.events = map[string]*latencyEvent{}
	}
	e := m.events[event]
	if e == nil {
		e = &latencyEvent{}
		m.events[event] = e
	}
	e.max = max(e.max, ms)
	at := (began + ms) / 1000
	if n := len(e.samples); n > 0 && e.samples[n-1].at == at {
		e.samples[n-1].ms = max(e.samples[n-1].ms, ms)
		return
	}
	e.samples = append(e.samples, latencySample{at, ms})
	if len(e.samples) > latencyKept {
		e.samples = slices.Delete(e.samples, 0, 1)
	}
}

func (m *Latency) names() []string { return slices.Sorted(maps.Keys(m.events)) }

// reset forgets the events, all when none is named, and returns how many.
func (m *Latency) reset(names ...string) int {
	if len(names) == 0 {
		names = m.names()
	}
	n := 0
	for _, name := range names {
		if m.events[name] != nil {
			delete(m.events, name)
			n++
		}
	}
	return n
}

// report is LATENCY DOCTOR's text.
func (m *Latency) report() string {
	switch {
	case m.Threshold == 0:
		return `Latency monitoring is off. CONFIG SET latency-monitor-threshold <milliseconds> turns it on.`
	case len(m.events) == 0:
		return fmt.Sprintf("Nothing took %d ms or more since the last LATENCY RESET.", m.Threshold)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "What took %d ms or more since the last LATENCY RESET:\n", m.Threshold)
	for _, name := range m.names() {
		e, sum := m.events[name], int64(0)
		for _, s := range e.samples {
			sum += s.ms
		}
		n := int64(len(e.samples))
		fmt.Fprintf(&b, "%s: in %d different seconds, %d ms on average, %d ms at most\n", name, n, sum/n, e.max)
	}
	return b.String()
}

func latencyRow(with func(handler) func(*command.Ctx)) *command.Command {
	const admin = command.Admin | command.NoScript | command.Loading | command.Stale
	row := func(name, summary, since string, arity int, flags command.Flags, h handler, tips ...string) *command.Command {
		if tips == nil {
			tips = []string{"nondeterministic_output", "request_policy:all_nodes", "response_policy:special"}
		}
		return &command.Command{Name: name, Summary: summary, Since: since, Arity: arity, Flags: flags, Handler: with(h), Tips: tips}
	}
	return &command.Command{
		Name: "latency", Summary: "Commands about what took long",
		Group: "server", Since: "2.8.13", Arity: -2,
		Sub: []*command.Command{
			row("doctor", "Tells in words what took long",
				"2.8.13", 2, admin|command.Polled, func(s *Stats, x *command.Ctx) { x.Out.Verbatim("txt", s.Latency.report()) }),
			row("graph", "Draws the latencies of an event",
				"2.8.13", 3, admin|command.Polled, latencyGraph),
			row("histogram", "Returns how long commands took as cumulative histograms",
				"7.0.0", -2, admin|command.Polled, latencyHistogram),
			row("history", "Returns the latencies of an event with their times",
				"2.8.13", 3, admin|command.Polled, latencyHistory),
			row("latest", "Returns the latest latency of each event",
				"2.8.13", 2, admin|command.Polled, latencyLatest),
			row("reset", "Forgets events",
				"2.8.13", -2, admin, latencyReset, "request_policy:all_nodes", "response_policy:agg_sum"),
			{Name: "help", Summary: "Explains the subcommands",
				Since: "2.8.13", Arity: 2, Flags: command.Loading | command.Stale,
				Handler: func(x *command.Ctx) { x.Help(latencyHelp...) }},
		},
	}
}

var latencyHelp = []string{
	"DOCTOR",
	"    Return a human readable latency analysis report.",
	"GRAPH <event>",
	"    Return an ASCII latency graph for the <event> class.",
	"HISTORY <event>",
	"    Return time-latency samples for the <event> class.",
	"LATEST",
	"    Return the latest latency samples for all events.",
	"RESET [<event> ...]",
	"    Reset latency data of one or more <event> classes.",
	"    (default: reset all data for all event classes)",
	"HISTOGRAM [COMMAND ...]",
	"    Return a cumulative distribution of latencies in the format of a histogram for the specified command names.",
	"    If no commands are specified then all histograms are replied.",
}

func latencyHistory(s *Stats, x *command.Ctx) {
	var samples []latencySample
	if e := s.Latency.events[string(x.Args[2])]; e != nil {
		samples = e.samples
	}
	x.Out.Array(len(samples))
	for _, sample := range samples {
		x.Out.Array(2)
		x.Out.Int(sample.at)
		x.Out.Int(sample.ms)
	}
}

func latencyLatest(s *Stats, x *command.Ctx) {
	m := &s.Latency
	x.Out.Array(len(m.events))
	for _, name := range m.names() {
		e := m.events[name]
		last := e.samples[len(e.samples)-1]
		x.Out.Array(4)
		x.Out.BulkString(name)
		x.Out.Int(last.at)
		x.Out.Int(last.ms)
		x.Out.Int(e.max)
	}
}

func latencyReset(s *Stats, x *command.Ctx) {
	var names []string
	for _, a := range x.Args[2:] {
		names = append(names, string(a))
	}
	x.Out.Int(int64(s.Latency.reset(names...)))
}

// latencyHistogram answers the commands named, a container standing for its
// subcommands, or all that were called.
func latencyHistogram(s *Stats, x *command.Ctx) {
	type row struct {
		name string
		*Command
	}
	var rows []row
	take := func(cmd *command.Command, c *Command) {
		if c != nil && c.latency != nil {
			rows = append(rows, row{cmd.FullName(), c})
		}
	}
	if len(x.Args) == 2 {
		s.called(take)
	}
	for _, a := range x.Args[2:] {
		cmd := s.table.Find(a)
		if cmd == nil {
			continue
		}
		for _, one := range append([]*command.Command{cmd}, cmd.Sub...) {
			take(one, s.known(one))
		}
	}
	x.Out.Map(len(rows))
	for _, r := range rows {
		x.Out.BulkString(r.name)
		x.Out.Map(2)
		x.Out.BulkString("calls")
		x.Out.Int(int64(r.latency.n))
		x.Out.BulkString("histogram_usec")
		var steps []int64
		r.latency.cumulative(func(limit time.Duration, n uint64) { steps = append(steps, limit.Microseconds(), int64(n)) })
		x.Out.Map(len(steps) / 2)
		for _, n := range steps {
			x.Out.Int(n)
		}
	}
}
