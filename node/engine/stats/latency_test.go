package stats

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

func TestLatencyMonitor(t *testing.T) {
	m := &Latency{}
	m.Add("command", 1000, time.Hour)
	if len(m.events) != 0 {
		t.Error("something is kept without a threshold")
	}
	m.Threshold = 10
	for _, s := range [][2]int64{{1000, 9}, {1000, 20}, {1900, 30}, {1950, 25}, {2000, 11}} {
		m.Add("command", s[0], time.Duration(s[1])*time.Millisecond)
	}
	want := []latencySample{{1, 30}, {2, 11}}
	if e := m.events["command"]; !reflect.DeepEqual(e.samples, want) || e.max != 30 {
		t.Errorf("%+v", e)
	}
	for i := range int64(latencyKept + 5) {
		m.Add("fast-command", 1000*i, time.Second)
	}
	if e := m.events["fast-command"]; len(e.samples) != latencyKept || e.samples[0].at != 6 { // each ended a second later
		t.Errorf("%d samples from %v", len(e.samples), e.samples[0])
	}
	if !strings.Contains(m.report(), "command: in 2 different seconds, 20 ms on average, 30 ms at most") {
		t.Error(m.report())
	}
	if n := m.reset("nosuch", "command"); n != 1 || len(m.names()) != 1 {
		t.Errorf("forgot %d, left %v", n, m.names())
	}
	if n := m.reset(); n != 1 || len(m.names()) != 0 {
		t.Errorf("forgot %d, left %v", n, m.names())
	}
}
