package rolemove

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
)

// machineWith examines a, which has had a mark for a minute if it has one. Each word is a machine's result for the port
// of a's node, and for the bucket.
func machineWith(trial string) MachineFacts {
	m := MachineFacts{Machine: "a", Address: "192.0.2.1", NodePorts: []int{7000}}
	result := map[byte]Result{'+': Works, '-': Fails}
	for i, word := range strings.Fields(trial) {
		paths := Paths{Bucket: result[word[1]], Ports: map[string]Result{"192.0.2.1:7000": result[word[0]]}}
		m.Reports = append(m.Reports, Report{Machine: string(rune('a' + i)), Paths: paths})
	}
	return m
}

func TestExamine(t *testing.T) {
	const fit, filtered, noBucket = "++ ++ ++", "++ -+ -+", "+- ++ ++"
	marked := func(mark fleet.Unfitness, more func(*MachineFacts)) func(*MachineFacts) {
		return func(m *MachineFacts) {
			m.Mark, m.MarkedFor = &mark, UnfitAfter
			if more != nil {
				more(m)
			}
		}
	}
	port, bucket := fleet.Unfitness{Ports: []int{7000}, Unreachable: "x"}, fleet.Unfitness{NoBucket: "x"}
	asked := fleet.Unfitness{Ports: []int{7000}, Unreachable: "x", Replace: true}
	empty := func(m *MachineFacts) { m.NodePorts = nil }
	off := func(m *MachineFacts) { m.Reports[2].MovesOff = true }
	twice := func(m *MachineFacts) {
		earlier := Attempt{Move: Move{Role: Replicas, From: "b"}, Age: 50 * time.Minute}
		m.Reports[1].Attempts = []Attempt{earlier, earlier}
	}

	for name, c := range map[string]struct {
		trial  string
		change func(*MachineFacts)
		want   string
	}{
		"fit":                     {fit, nil, ""},
		"filtered":                {filtered, nil, "port"},
		"also for itself":         {"-+ -+ -+", func(m *MachineFacts) { m.Listening = m.NodePorts }, "port"},
		"its node restarts":       {"-+ -+ -+", nil, ""},
		"a cut link":              {"++ -+ ++", nil, ""},
		"no bucket":               {noBucket, nil, "bucket"},
		"an outage of the bucket": {"+- +- +-", nil, ""},

		"less than a minute": {filtered, marked(port, func(m *MachineFacts) { m.MarkedFor-- }), "port"},
		"a minute":           {filtered, marked(port, nil), "port replace move"},
		"a minute of no S3":  {noBucket, marked(bucket, nil), "bucket replace move"},
		"it asks only once":  {filtered, marked(asked, nil), "port replace"},
		"a hold":             {filtered, marked(port, func(m *MachineFacts) { m.Held = true }), "port"},
		"twice in an hour":   {filtered, marked(port, twice), "port"},
		"turned off":         {filtered, marked(port, off), "port"},
		"turned off later":   {filtered, marked(asked, off), "port"},

		"no node is left":       {filtered, marked(port, empty), "port"},
		"no witness answers":    {"++ ?? ??", marked(asked, empty), "port replace"},
		"then S3 fails as well": {"+- +- +-", marked(bucket, empty), "bucket"},
		"the filter is gone":    {fit, marked(asked, empty), ""},
		"the bucket is back":    {fit, marked(bucket, nil), ""},
	} {
		m := machineWith(c.trial)
		if c.change != nil {
			c.change(&m)
		}
		mark, d := Examine(m)

		var got []string
		add := func(word string, is bool) {
			if is {
				got = append(got, word)
			}
		}
		add("port", mark != nil && len(mark.Ports) == 1 && mark.Unreachable != "")
		add("bucket", mark != nil && mark.NoBucket != "")
		add("replace", mark != nil && mark.Replace)
		add("move", d.Evidence != "")
		if strings.Join(got, " ") != c.want || (mark == nil) != (c.want == "") {
			t.Errorf("%s: got %+v and %+v, want %q", name, mark, d, c.want)
		}
	}
}
