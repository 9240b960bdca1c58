package node

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
)

// Failed logins and administrative commands are recorded without passwords, and with the address of the
// client rather than of the node that has passed it on.
func TestAuditOfANode(t *testing.T) {
	t.Parallel()
	var lines bytes.Buffer
	log := audit.New(audit.Options{}, audit.Stream("test", &lines))
	defer log.Close()
	_, replica := relayed(t, func(c *Config) { c.Audit = log })
	c := commandtest.Talk(t, primaryPort(replica))
	var want, got []string
	for _, step := range [][2]string{
		{"SET k hunter2"}, {"CONFIG GET timeout"},
		{"ACL SETUSER u on >hunter2 ~* +@all -config", "command ok default [acl setuser u on (redacted) ~* +@all -config]"},
		{"ACL SETUSER u hunter2", "command failed default [acl setuser] ERR"},
		{"CONFIG SET timeout 0 masterauth hunter2", "command ok default [config set timeout 0 masterauth (redacted)]"},
		{"AUTH hunter2 u", "login denied  [] no such user (failure 1 of this address)"},
		{"HELLO 2 AUTH u hunter22", "login denied u [] wrong password (failure 2 of this address)"},
		{"AUTH u hunter2"},
		{"CONFIG SET requirepass hunter2", "command denied u [config set] NOPERM"},
		{"MULTI"}, {"FLUSHDB ASYNC"}, {"EXEC", "command ok u [flushdb ASYNC]"},
		{`EVAL "return redis.call('flushall')" 0`, "command ok u [flushall]"},
	} {
		if c.Get(step[0]); step[1] != "" {
			want = append(want, step[1])
		}
	}
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(lines.Bytes()) {
		var e audit.Event
		if err := json.Unmarshal(line, &e); err != nil || e.Address != c.Conn.LocalAddr().String() || bytes.Contains(line, []byte("hunter2")) {
			t.Errorf("of a client at %s: %s (%v)", c.Conn.LocalAddr(), line, err)
		}
		got = append(got, strings.TrimSpace(fmt.Sprintln(e.Action, e.Outcome, e.Actor, e.Command, e.Reason)))
	}
	if got, want := strings.Join(got, "\n"), strings.Join(want, "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
