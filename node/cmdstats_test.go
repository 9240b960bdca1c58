package node

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/node/engine/stats"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestShownArgs(t *testing.T) {
	many := strings.Fields(strings.Repeat("a ", 40))
	for request, want := range map[string]string{
		"get a":                               "get a",
		"set k " + strings.Repeat("x", 130):   "set k " + strings.Repeat("x", 128) + "... (2 more bytes)",
		"del " + strings.Join(many[:31], " "): "del " + strings.Join(many[:31], " "),
		"del " + strings.Join(many, " "):      "del " + strings.Join(many[:30], " ") + " ... (10 more arguments)",
		"auth secret":                         "auth (redacted)",
		"auth name secret":                    "auth (redacted) (redacted)",
		"hello 3 setname n auth u p":          "hello 3 setname n auth (redacted) (redacted)",
		"hello 3":                             "hello 3",
		"config set timeout 1 Requirepass p":  "config set timeout 1 Requirepass (redacted)",
	} {
		var args [][]byte
		for _, w := range strings.Fields(request) {
			args = append(args, []byte(w))
		}
		cmd, err := Table().Lookup(args)
		if err != nil {
			t.Fatal(request, err)
		}
		if got := strings.Join(stats.ShownArgs(cmd, args), " "); got != want {
			t.Errorf("%s\n is shown as %s\n want        %s", request, got, want)
		}
	}
}

// INFO counts commands of transactions one by one, refusals by themselves, and
// errors by their names.
func TestCommandStats(t *testing.T) {
	n := startNode(t, nil)
	c := commandtest.Dial(t, n.Addr())
	c.Do("config", "resetstat")
	for _, request := range []string{
		"set a x", "incr a", "hset a f v", "get", "nosuch", "multi", "get a", "incr a", "exec", "config get port",
	} {
		c.Do(commandtest.Words(request)...)
	}
	info := string(c.Do("info", "commandstats", "errorstats"))
	for name, want := range map[string]string{
		"cmdstat_set": "calls=1 rejected=0 failed=0", "cmdstat_incr": "calls=2 rejected=0 failed=2",
		"cmdstat_hset": "calls=1 rejected=0 failed=1", "cmdstat_get": "calls=1 rejected=1 failed=0",
		"cmdstat_exec": "calls=1 rejected=0 failed=0", "cmdstat_config|get": "calls=1 rejected=0 failed=0",
		"errorstat_ERR": "count=4", "errorstat_WRONGTYPE": "count=1",
	} {
		got := "missing"
		for line := range strings.Lines(info) {
			if value, ok := strings.CutPrefix(strings.TrimSpace(line), name+":"); ok {
				got = value
			}
		}
		var calls, usec, rejected, failed int
		var per float64
		if _, err := fmt.Sscanf(got, "calls=%d,usec=%d,usec_per_call=%f,rejected_calls=%d,failed_calls=%d", &calls, &usec, &per, &rejected, &failed); err == nil {
			got = fmt.Sprintf("calls=%d rejected=%d failed=%d", calls, rejected, failed)
		}
		if got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
}

func TestNumbersOfCommands(t *testing.T) {
	seen := map[int]string{}
	note := func(c *command.Command) {
		if other := seen[c.Number()]; other != "" {
			t.Errorf("%s and %s have one number", other, c.FullName())
		}
		seen[c.Number()] = c.FullName()
	}
	for _, c := range Table().All() {
		note(c)
		for _, s := range c.Sub {
			note(s)
		}
	}
	for i := range len(seen) {
		if seen[i] == "" {
			t.Errorf("number %d is nobody's", i)
		}
	}
}

// Clients make one map of INFO's sections.
func TestInfoFieldsSayOneThing(t *testing.T) {
	c := talk(t, startNode(t, nil))
	seen := map[string]string{}
	for line := range strings.Lines(c.Get("INFO everything")) {
		name, value, ok := strings.Cut(strings.TrimSpace(line), ":")
		if before, twice := seen[name]; ok && twice && before != value && name != "module" { // a list, as in Redis
			t.Errorf("%s is %s and %s", name, before, value)
		}
		if strings.HasSuffix(value, " Value>") {
			t.Errorf("%s has a type that INFO cannot format: %s", name, value)
		}
		seen[name] = value
	}
	if seen["role"] != "master" {
		t.Errorf("role is %s", seen["role"])
	}
	if got := c.Get("INFO redoubt"); !strings.Contains(got, "\r\nrole:primary\r\n") {
		t.Errorf("%s", got)
	}
}

// missingFields are those of Redis's INFO that a node does not tell, each with its reason.
var missingFields = map[string]string{
	"used_cpu_sys_main_thread": "no thread is the main one", "used_cpu_user_main_thread": "no thread is the main one",
}

// infoFields are the sections of INFO with their fields.
func infoFields(text string) map[string]map[string]string {
	sections, section := map[string]map[string]string{}, ""
	for line := range strings.Lines(text) {
		if name, ok := strings.CutPrefix(line, "# "); ok {
			section = strings.TrimSpace(name)
			sections[section] = map[string]string{}
		} else if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			sections[section][name] = value
		}
	}
	return sections
}

// TestInfoHasRedisFields compares the names of fields, section by section, of a primary and of a replica.
func TestInfoHasRedisFields(t *testing.T) {
	redis := testenv.Redis74.Start(t, "--appendonly", "yes")
	replica := testenv.Redis74.Start(t, "--replicaof", "127.0.0.1 "+redis.Addr[strings.LastIndex(redis.Addr, ":")+1:])
	first := startNode(t, nil)
	cfg := first.cfg
	cfg.NodeID, cfg.AZ, cfg.Metrics = "n2", "b", nil
	second := runNode(t, cfg)
	waitRole(t, second, RoleReplica)
	for _, pair := range []struct{ theirs, ours string }{{redis.Addr, first.Addr()}, {replica.Addr, second.Addr()}} {
		theirs, ours := commandtest.Talk(t, pair.theirs), commandtest.Talk(t, pair.ours)
		theirs.Get("CONFIG SET appendonly yes") // a replica's
		known := infoFields(ours.Get("INFO everything"))
		for section, fields := range infoFields(theirs.Get("INFO everything")) {
			if known[section] == nil {
				t.Errorf("there is no section %s", section)
			}
			for name := range fields {
				_, there := known[section][name]
				_, excused := missingFields[name]
				if perCommand := strings.HasSuffix(section, "stats") && section != "Stats"; there == excused && !perCommand && !strings.HasPrefix(name, "slave0") &&
					name != "master_link_down_since_seconds" { // which is there while it is down
					t.Errorf("%s in section %s: there %v, on the list of what is missing %v", name, section, there, excused)
				}
			}
		}
	}
}

// TestInfoOfSnapshotsAndWaits: what Redis tells of its last RDB file is said of the newest snapshot, and those who
// wait for keys are counted.
func TestInfoOfSnapshotsAndWaits(t *testing.T) {
	n := startNode(t, nil)
	c, waits := talk(t, n), talk(t, n)
	told := func(section string) map[string]string {
		for _, fields := range infoFields(c.Get("INFO " + section)) {
			return fields
		}
		return nil
	}
	if p := told("persistence"); p["rdb_last_save_time"] != fmt.Sprint(n.engine.Started().Unix()) || p["rdb_last_bgsave_status"] != "ok" || p["rdb_last_bgsave_time_sec"] != "-1" {
		t.Errorf("without a snapshot: %v", p)
	}
	c.Ask("SET a 1")
	at := time.Unix(1_700_000_000, 0)
	made := &snapshot.Manifest{CreatedAt: at, VerifiedAt: at.Add(3 * time.Second), Shards: []snapshot.Shard{{Position: snapshot.Position{Seq: n.leading.Load().appender.Executed()}}}}
	c.Ask("SET a 2")
	c.Ask("SET a 3")
	n.snapshotter.Observe([]snapshot.Summary{{Err: errors.New("damaged")}, {Manifest: made}})
	if p := told("persistence"); p["rdb_last_save_time"] != "1700000000" || p["rdb_last_bgsave_status"] != "err" || p["rdb_last_bgsave_time_sec"] != "3" {
		t.Errorf("with a snapshot, and a damaged one: %v", p)
	} else if p["rdb_changes_since_last_save"] != "2" {
		t.Errorf("%s entries since the snapshot", p["rdb_changes_since_last_save"])
	}
	if got := c.Ask("LASTSAVE"); got != ":1700000000" {
		t.Errorf("LASTSAVE: %s", got)
	}
	waits.Block("BLPOP k l 60")
	if p := told("clients"); p["total_blocking_keys"] != "2" || p["clients_in_timeout_table"] != "1" || p["total_blocking_keys_on_nokey"] != "0" {
		t.Errorf("%v", p)
	}
}
