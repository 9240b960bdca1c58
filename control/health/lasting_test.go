package health

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
)

// throughEtcd returns a result as another server reads it.
func throughEtcd(t *testing.T, published any) (h wire.Health) {
	t.Helper()
	b, err := json.Marshal(published)
	if err == nil {
		err = json.Unmarshal(b, &stored{&h, &h.Pending})
	}
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func TestLevelsWaitForTheirDuration(t *testing.T) {
	levels := []condition.Level{{Severity: condition.Critical, For: 3 * time.Second}, {Severity: condition.Warning, For: time.Second}}
	// One letter for each second: critical, warning or ok.
	for _, c := range []struct{ name, found, want string }{
		{"escalates and clears", "occccco", "oowwcco"},
		{"brief failures do not add up", "ocococ", "oooooo"},
		{"time as a warning does not count", "owwwwcccc", "oowwwwwwc"},
		{"improves at once", "occccwc", "oowwcww"},
		{"after a check by an earlier version", "ccc", "ccc"},
	} {
		last, got := throughEtcd(t, wire.Health{Conditions: []wire.Condition{}}), ""
		for i, letter := range c.found {
			h := wire.Health{Checked: now.Add(time.Duration(i) * time.Second), Pending: []wire.Condition{}}
			s := subject{health: &h, past: history{last.Conditions, last.Pending}}
			s.record(wire.Condition{Code: "x"}, levels[strings.IndexRune("cwo", letter):])
			got += string(wire.StateOf(h.Conditions)[:1])
			last = throughEtcd(t, stored{&h, &h.Pending})
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}
