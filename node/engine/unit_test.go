package engine_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
)

var errFull = errors.New("LOGFULL no room")

// queue opens a transaction with the commands.
func queue(t *testing.T, s *engine.Session, commands ...[]string) {
	t.Helper()
	ask(t, s, "MULTI")
	for _, args := range commands {
		if got := ask(t, s, args...); got != "+QUEUED\r\n" {
			t.Fatalf("%.60q: %q", args, got)
		}
	}
}

func evalOf(source string, args ...string) []string {
	return append([]string{"EVAL", source, "0"}, args...)
}

// A unit that outgrows the room in the log after its first write is committed whole.
func TestUnitOutgrowsTheLog(t *testing.T) {
	_, log, c := primary()
	log.RefuseBeyond(1<<20, errFull)
	got := eval(t, c, `redis.call("DECR", "a") redis.call("RPUSH", "l", string.rep("x", 2e6)) return redis.call("INCR", "b")`)
	if got != ":1" {
		t.Errorf("a script that pushes 2 MB between a debit and a credit: %.100q", got)
	}
	var commands [][]string
	for range 2000 {
		commands = append(commands, evalOf(`return redis.call("RPUSH", "m", ARGV[1])`, strings.Repeat("x", 1000)))
	}
	queue(t, c, commands...)
	if got := do(t, c, "EXEC"); strings.Contains(got, "LOGFULL") || !strings.HasSuffix(got, ":2000") {
		t.Errorf("%d of 2000 scripts were refused", strings.Count(got, "LOGFULL"))
	}
	if units := log.Units(0); len(units) != 2 {
		t.Errorf("%d units", len(units))
	}
}

// Once the log has refused a unit's first write, it refuses the smaller ones that follow.
func TestRefusedUnitWritesNothing(t *testing.T) {
	_, log, c := primary()
	const debit, credit = `return redis.call("SET", "debit", string.rep("x", 2e6))`, `return redis.call("INCR", "credit")`
	from := loadScripts(t, log, c, debit, credit)
	log.RefuseBeyond(1<<20, errFull)
	queue(t, c, evalOf(debit), evalOf(credit))
	if got := do(t, c, "EXEC"); strings.Count(got, "LOGFULL") != 2 || len(log.Units(from)) != 0 {
		t.Errorf("%.200q, and the log has %d units", got, len(log.Units(from)))
	}
	expect(t, c, "INCR credit", ":1")
}

// A unit does not publish a message and then fail to write.
func TestMessageIsAnEffect(t *testing.T) {
	e, log, c := primary()
	log.Refuse(errFull)
	if got := eval(t, c, `redis.call("PUBLISH", "jobs", "new") redis.call("INCR", "a")`); !strings.HasPrefix(got, "-LOGFULL") {
		t.Errorf("%q", got)
	}
	queue(t, c, []string{"PUBLISH", "jobs", "new"}, evalOf(`return redis.call("INCR", "a")`))
	expect(t, c, "EXEC", "-EXECABORT Transaction discarded because of: LOGFULL no room")
	for _, cmd := range e.View().ByCommand {
		if cmd.Name == "publish" && cmd.Calls > 0 {
			t.Errorf("%d messages were published", cmd.Calls)
		}
	}
	expect(t, c, "PUBLISH jobs new", ":0")
	if got := eval(t, c, `return redis.call("EXISTS", "a")`); got != ":0" {
		t.Errorf("a script that only reads: %q", got)
	}
}

// A transaction is not too large because of how many functions it calls.
func TestManySmallFunctionCalls(t *testing.T) {
	_, _, c := primary()
	ask(t, c, "FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() return redis.call('INCR', 'n') end)")
	commands := make([][]string, 7000)
	for i := range commands {
		commands[i] = []string{"FCALL", "f", "0"}
	}
	queue(t, c, commands...)
	if got := do(t, c, "EXEC"); !strings.HasSuffix(got, ":7000") {
		t.Errorf("%.100q", got)
	}
}

// A transaction whose script is interrupted by a failover commits nothing, wherever its writes
// are, and the node keeps its data.
func TestInterruptedTransactionCommitsNothing(t *testing.T) {
	debit, slow := []string{"DECRBY", "a", "5"}, evalOf(`while true do end`)
	for name, commands := range map[string][][]string{
		"write first":          {debit, slow},
		"write last":           {slow, debit},
		"earlier script wrote": {evalOf(`redis.call("DECR", "a")`), slow},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e, log, s := primary()
			*e.ScriptBusyAfter() = 1
			queue(t, s, commands...)
			done := make(chan string, 1)
			go func() {
				b, err := s.Do(t.Context(), "EXEC")
				if string(b) != execRolledBack+engine.ErrInterrupted.Error()+"\r\n" {
					t.Errorf("EXEC: %q, %v", b, err)
				}
				done <- string(b)
			}()
			untilBusy(t, e, done)
			e.Interrupt()
			e.Unlock()
			<-done
			expect(t, s, "DBSIZE", ":0")
			if units := log.Units(0); len(units) != 0 {
				t.Errorf("the log has %q", units)
			}
			if aborted, clean := log.Aborted(), log.StepDown(); aborted != nil || !clean {
				t.Errorf("the term was aborted with %v; data kept: %v", aborted, clean)
			}
		})
	}
}

// A unit that the log rejects aborts the term.
func TestRejectedUnitAbortsTheTerm(t *testing.T) {
	var log *enginetest.Log
	e := engine.New(engine.Config{Table: command.NewTable(command.Data(), engine.Rows(), []*command.Command{
		{Name: "reject", Arity: 1, Handler: func(x *command.Ctx) { log.Lose(); x.Out.OK() }},
	})})
	log = enginetest.Lead(e)
	c := client(e)
	queue(t, c, []string{"INCR", "a"}, []string{"REJECT"})
	if _, err := c.Do(t.Context(), "EXEC"); !errors.Is(err, engine.ErrLost) || !errors.Is(log.Aborted(), enginetest.ErrOver) {
		t.Errorf("EXEC: %v; the term was aborted with %v", err, log.Aborted())
	}
}

// The memory limit of scripts is ours, not Redis's: it never commits a part of a unit.
func TestScriptBeyondItsMemoryCommitsNothing(t *testing.T) {
	const debit, credit = `redis.call("DECR", "a") `, ` redis.call("INCR", "b")`
	for name, grow := range map[string]string{
		"allocation":   `string.rep("x", 2e6)`,
		"caught":       `pcall(string.rep, "x", 2e6)`,
		"reply":        `redis.call("GET", "large")`,
		"caught reply": `redis.pcall("GET", "large")`,
	} {
		for how, c := range map[string]struct {
			commands [][]string
			aborted  bool
		}{
			"script":        {[][]string{evalOf(debit + grow + credit)}, true},
			"transaction":   {[][]string{{"MULTI"}, {"DECR", "a"}, evalOf(grow), {"INCR", "b"}, {"EXEC"}}, true},
			"write follows": {[][]string{{"MULTI"}, evalOf(grow), {"INCR", "b"}, {"EXEC"}}, true},
			"before write":  {[][]string{evalOf(grow + credit)}, false},
			"no change":     {[][]string{evalOf(`redis.call("DEL", "none") ` + grow)}, false},
		} {
			t.Run(name+"/"+how, func(t *testing.T) {
				e, log, s := primary()
				e.Limits.Script.Store(1 << 20)
				ask(t, s, "SET", "large", strings.Repeat("x", 2e6))
				var reply string
				for _, args := range c.commands {
					reply = ask(t, s, args...)
				}
				if strings.Contains(reply, "rolled back") != c.aborted || log.Aborted() != nil || c.aborted && (len(log.Entries()) != 1 || do(t, s, "DBSIZE") != ":1") {
					t.Errorf("%q; the term was aborted with %v; %d units", reply, log.Aborted(), len(log.Entries()))
				}
			})
		}
	}
}
