package operator

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
)

// Timelines are drawn with one character for five seconds. A dot is a success or a report without conditions, and a
// space is no visit or no report. A tilde is one slow success.
var (
	drawnErrors = map[rune]string{'x': "i/o timeout", 'c': "ERR max number of clients reached", 'm': "OOM command not allowed"}

	drawnConditions = map[rune]wire.Condition{
		'C': {Code: condition.ClientsRefused, Severity: wire.SeverityCritical, Cluster: "shop"},
		'c': {Code: condition.ClientsRefused, Severity: wire.SeverityWarning, Cluster: "shop"},
		'O': {Code: condition.ClientsRefused, Severity: wire.SeverityCritical, Cluster: "other"},
		'M': {Code: condition.MemorySpace, Severity: wire.SeverityCritical, Cluster: "shop"},
		'Q': {Code: condition.NoQuorum, Severity: wire.SeverityCritical},
		'a': {Code: condition.EndpointDown, Severity: wire.SeverityWarning, Cluster: "shop", Machine: "a"},
		'b': {Code: condition.EndpointDown, Severity: wire.SeverityWarning, Cluster: "shop", Machine: "b"},
		'd': {Code: condition.DiskSpace, Severity: wire.SeverityWarning, Machine: "a"},
		'?': {Code: condition.ReportMissing, Severity: wire.SeverityUnknown},
	}
)

func draw(a, b, health, planned string) timelines {
	at := func(column, second int) time.Time { return time.Unix(int64(5*column+second), 0) }
	t := timelines{visits: map[string][]visit{}}
	for name, line := range map[string]string{"a": a, "b": b} {
		for i, char := range line {
			switch char {
			case ' ':
			case '~':
				t.visits[name] = append(t.visits[name], visit{period: period{at(i, 0), at(i, 4)}})
			default:
				for s := range 5 {
					t.visits[name] = append(t.visits[name], visit{period{at(i, s), at(i, s)}, drawnErrors[char]})
				}
			}
		}
	}
	for i, char := range health {
		r := report{wire.Health{Checked: at(i, 1)}, at(i, 2)}
		if c, ok := drawnConditions[char]; ok {
			c.Since = at(strings.IndexRune(health, char), 1)
			r.Conditions = []wire.Condition{c}
		}
		if r.State = wire.StateOf(r.Conditions); char != ' ' {
			t.reports = append(t.reports, r)
		}
	}
	if planned != "" {
		t.planned = []period{{at(strings.Index(planned, "p"), 0), at(len(planned), 0)}}
	}
	return t
}

func TestVerdict(t *testing.T) {
	const cause, machine, stale, raised = "name the cause", "endpoint of a", "no outage", "planned change"
	n := strings.Repeat
	ok, full, down := n(".", 16), n("c", 16), n("x", 16)
	for name, c := range map[string]struct{ a, b, health, planned, want string }{
		"nothing is known":           {},
		"all is well":                {a: ok, b: ok, health: ok},
		"named after 30 s":           {a: full, b: full, health: "......CCCCCCCCCC"},
		"named three reports late":   {a: full, b: full, health: ".........CCCCCCC"},
		"named four reports late":    {a: full, b: full, health: "..........CCCCCC", want: cause},
		"never named":                {a: full, b: full, health: ok, want: cause},
		"flapping":                   {a: full, b: full, health: "......C.C.C.C.C.", want: cause},
		"only a warning":             {a: full, b: full, health: n("c", 16), want: cause},
		"another cause":              {a: full, b: full, health: n("M", 16), want: cause},
		"another cluster":            {a: full, b: full, health: n("O", 16), want: cause},
		"the cause changes":          {a: "ccccccccmmmmmmmm", health: "...CCCCCCCCCCMMM"},
		"refused without a reason":   {a: down, b: down, health: n("C", 16)},
		"no quorum":                  {a: down, b: down, health: n("Q", 16)},
		"all fail, and one is named": {a: down, b: down, health: n("a", 16), want: cause},
		"two short outages":          {a: "cccccccc.cccccccc", health: ok},
		"a removed machine":          {a: full, b: ".", health: ok, want: cause},

		"a starved application":   {a: "ccccccc cccccccc", health: ok},
		"a starved server":        {a: full, health: ".......   .   .C"},
		"missing answers":         {a: n("x", 24), health: n("?", 24)},
		"answers missing forever": {a: n("x", 30), health: n("?", 30), want: cause},

		"the machine is named":       {a: down, b: ok, health: "......aaaaaaaaaa"},
		"no machine is named":        {a: down, b: ok, health: ok, want: machine},
		"another machine is named":   {a: down, b: ok, health: n("b", 16), want: machine},
		"it is named for its disk":   {a: down, b: ok, health: n("d", 16), want: machine},
		"a few clients are admitted": {a: full, b: "ccc.ccc.ccc.ccc.", health: n("C", 16)},

		"it clears":         {a: "cc" + ok, health: "CCCCCCCC.........."},
		"it does not clear": {a: "cc" + ok, health: n("C", 18), want: stale},

		"a quiet change":            {a: ok, health: ok, planned: " pppp"},
		"a change raises a warning": {a: "..x...", b: ok, health: "..a...", planned: " pppp", want: raised},
		"an earlier warning":        {a: ok, health: "dddddd", planned: " pppp"},
		"a later warning":           {a: ok, health: ".....a", planned: " pppp"},
		"a slow change":             {a: ok, health: "..........aa", planned: " ppppppppppp"},
		"a change under overload":   {a: ".~....", b: ok, health: "..a...", planned: " pppp"},
		"a change misses an answer": {a: ok, health: "..?...", planned: " pppp"},
	} {
		err := draw(c.a, c.b, c.health, c.planned).verdict()
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}
