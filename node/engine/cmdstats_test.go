package engine

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/engine/stats"
)

// Fast commands of one pipeline share the time that they took; with a slow log that
// is to have such, each has its own.
func TestFastCommandsShareTheClock(t *testing.T) {
	e := New(Config{})
	e.Ready()
	e.Lock()
	defer e.Unlock()
	s, out := e.NewSession(1, Peer{}, nil), &resp.Writer{}
	b := e.Begin(time.Now())
	for i := range 52 {
		request := []string{"GET", "k"}
		if i == 0 {
			request = []string{"READONLY"}
		} else if i == 51 {
			request[0] = "STRLEN"
		}
		args := make([][]byte, len(request))
		for j, a := range request {
			args[j] = []byte(a)
		}
		if _, err := e.Run(s, out, args); err != nil {
			t.Fatal(err)
		}
	}
	b.End(s)
	byName := map[string]stats.CommandView{}
	for _, c := range e.stats.ByCommand() {
		byName[c.Name] = c
	}
	if get, strlen := byName["get"], byName["strlen"]; get.Calls != 50 || get.Total <= 0 || strlen.Total <= 0 {
		t.Errorf("GET %+v, STRLEN %+v", get, strlen)
	}
	out.Truncate(0)
	if _, err := e.Run(s, out, [][]byte{[]byte("LATENCY"), []byte("HISTOGRAM"), []byte("get")}); err != nil || !strings.Contains(string(out.B), "calls\r\n:50\r\n") {
		t.Errorf("not each GET has a time: %q, %v", out.B, err)
	}
	row := e.table.Find([]byte("get"))
	if e.timesAlone(row, nil) {
		t.Error("a GET is timed alone")
	}
	e.stats.Slowlog.SlowerThan = 10
	if !e.timesAlone(row, nil) {
		t.Error("a slow log of GETs is made of shared times")
	}
}
