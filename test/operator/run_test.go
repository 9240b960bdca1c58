package operator

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// cutOffPatience is how long the operator waits for a command on a cut-off machine before pressing Ctrl-C.
const cutOffPatience = 12 * time.Second

type result struct {
	out       string
	code      int
	signalled bool
}

// alreadyDone matches the refusals of a command whose earlier attempt has taken effect.
var alreadyDone = regexp.MustCompile(`already|exists|not found|does not exist|there is no|generation`)

// do runs a command that must succeed, under the step's modifier, and returns its output.
func (w *world) do(m *machine, format string, args ...any) string {
	line := fmt.Sprintf(format, args...)
	out := w.insist(m, line, w.falseStart(m, line))
	if w.modifier == twice {
		if strings.HasSuffix(commandName(line), "switchover") { // it returns before the other region's last change
			w.await(healthCheck, "the west has finished the switchover", w.west.settled)
		}
		w.attempt(m, line)
	}
	return out
}

// try runs a command that may be refused, under the step's modifier. The checks decide whether it did harm.
func (w *world) try(m *machine, format string, args ...any) result {
	line := fmt.Sprintf(format, args...)
	w.falseStart(m, line)
	r := w.attempt(m, line)
	if strings.Contains(r.out, "--help` for usage") {
		w.Fatalf("`redoubt %s` tests nothing:\n%s", line, r.out)
	}
	if w.modifier == twice {
		w.attempt(m, line)
	}
	return r
}

// refused runs a command that must fail for a reason.
func (w *world) refused(m *machine, line, reason string) {
	if r := w.attempt(m, line); r.code == 0 || !strings.Contains(r.out, reason) {
		w.Fatalf("%s$ redoubt %s: exit code %d, want a refusal with %q\n%s", m.Name, line, r.code, reason, r.out)
	}
}

// plainly is do without the modifier.
func (w *world) plainly(m *machine, format string, args ...any) string {
	return w.insist(m, fmt.Sprintf(format, args...), false)
}

// falseStart makes the first attempt that the modifier asks for, if any. Its outcome is unknown to the operator.
func (w *world) falseStart(m *machine, line string) (made bool) {
	switch {
	case w.modifier == interrupted:
		after := 30 * time.Millisecond << w.rand.IntN(7)
		if commandName(line) == "recover" || strings.HasPrefix(line, "server rotate") || strings.HasPrefix(line, "server set") { // these wait for machines and nodes
			after = time.Duration(w.rand.Int64N(int64(time.Minute)))
		}
		w.execute(m, line, after, pick(w.rand, []syscall.Signal{syscall.SIGINT, syscall.SIGKILL}))
	case w.modifier == cutOff && w.cutOffFirst == commandName(line):
		w.cutOffFirst = ""
		w.isolate(m)
		w.checkRefusal(m, line, func() result { return w.execute(m, line, cutOffPatience, syscall.SIGINT) })
		w.awaitHealth()
	default:
		return false
	}
	return true
}

// insist repeats a command until it succeeds, and follows its advice to resume.
func (w *world) insist(m *machine, line string, mayBeDone bool) (out string) {
	w.await(healthCheck, "`redoubt "+line+"` succeeds", func(context.Context) error {
		r := w.attempt(m, line)
		if r.code != 0 && strings.Contains(r.out, "--resume") {
			r = w.attempt(m, commandName(line)+" --resume "+w.find(`(--cluster \S+)`, line))
		}
		switch out = r.out; {
		case r.code == 0:
		case mayBeDone && alreadyDone.MatchString(out):
			w.await(healthCheck, "the earlier attempt has finished", m.region.settled)
		case r.code == 1: // documented as "a retry may succeed"
			return fmt.Errorf("%s", out)
		default:
			w.Fatalf("%s$ redoubt %s: exit code %d\n%s", m.Name, line, r.code, out)
		}
		return nil
	})
	return out
}

// attempt runs a command once, to its end.
func (w *world) attempt(m *machine, line string) result {
	run := func() result {
		limit := patience
		if strings.HasPrefix(line, "server rotate") {
			limit = rotationPatience
		}
		r := w.execute(m, line, limit, syscall.SIGINT)
		if r.signalled {
			w.violate(healthCheck, "%s$ redoubt %s: still running after %v\n%s", m.Name, line, limit, r.out)
		}
		return r
	}
	if w.modifier == interrupted {
		return run() // a change may be the work of the interrupted attempt
	}
	return w.checkRefusal(m, line, run)
}

// execute runs a command, and sends it a signal if it takes longer than limit.
func (w *world) execute(m *machine, line string, limit time.Duration, signal syscall.Signal) (r result) {
	w.journal.Printf("%s$ redoubt %s", m.Name, line)
	w.ran[commandName(line)] = true
	began, p := time.Now(), testenv.Start(w, m.Command(strings.Fields(line)...))
	select {
	case <-p.Done():
	case <-time.After(limit):
		w.journal.Printf("signal: %v", signal)
		if r.signalled = true; signal == syscall.SIGKILL {
			p.Kill()
		} else {
			p.Interrupt(patience)
		}
	}
	r.code = p.Wait(patience)
	r.out = p.Log()
	w.journal.Printf("exit code %d\n%s", r.code, r.out)
	w.ledger.noteReport(line, r.out, began)
	return r
}

// commandName returns the changing command that a line runs, or "".
func commandName(line string) (longest string) {
	for _, names := range Commands.Changing {
		for _, name := range names {
			if strings.HasPrefix(line+" ", name+" ") && len(name) > len(longest) {
				longest = name
			}
		}
	}
	return longest
}
