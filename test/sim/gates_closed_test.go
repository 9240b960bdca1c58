package sim

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
)

// atEachGate requires that a scenario sees no damage at any gate.
func atEachGate(t *testing.T, scenario func(*gateScene) error) {
	for _, g := range gates {
		t.Run(g.name, func(t *testing.T) {
			if err := stageGate(t, g, scenario); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestWaitingCommandsRunInOrder(t *testing.T) { atEachGate(t, popsInOrder) }

func TestAbandonedCommandsDoNotRun(t *testing.T) {
	t.Run("direct", func(t *testing.T) { atEachGate(t, abandonDirectly) })
	t.Run("forwarded", func(t *testing.T) { atEachGate(t, abandonForwarded) })
}

func TestWaitingChangesNoReply(t *testing.T) { atEachGate(t, popsOutwaitTimeouts) }

// popsInOrder lines up clients that pop from one list, so each element shows when its command ran.
func popsInOrder(s *gateScene) error {
	var waiters []*waiter
	var want, pops []string
	for i := range 5 {
		want = append(want, strconv.Itoa(i))
		s.must(request("RPUSH", "jobs", s.job(want[i])))
		waiters = append(waiters, s.newWaiter(false))
	}
	for _, w := range waiters {
		pops = append(pops, w.beginPop("jobs"))
	}

	open := s.shut(s)
	for i, w := range waiters {
		w.wait(pops[i])
	}
	open()
	time.Sleep(settle) // a client that reads its backlog leaves the queue

	var got []string
	for _, w := range waiters {
		got = append(got, w.answer())
	}
	// Two uploads get their memory at once: one within the budget, and one as the overdraft. While the scheduler delays
	// one of them, any number of others can finish. So each may run late, but overtakes at most one.
	slack := 0
	if s.upload {
		slack = 1
	}
	fair := slices.Equal(slices.Sorted(slices.Values(got)), want)
	for arrived, job := range got {
		ran := slices.Index(want, job)
		fair = fair && ran >= arrived-slack
	}
	if !fair {
		return fmt.Errorf("in the order of their arrival, the clients got the jobs %.20q", got)
	}
	return nil
}

func abandonDirectly(s *gateScene) error  { return abandonWaits(s, false) }
func abandonForwarded(s *gateScene) error { return abandonWaits(s, true) }

// abandonWaits lets clients leave while their writes wait, each on a key of its own. One more client stays.
func abandonWaits(s *gateScene, forwarded bool) (damage error) {
	type write struct {
		key, request string
		halfClose    bool
	}
	writes := []write{
		{"closed", s.pop("closed"), false},
		{"half-closed", s.pop("half-closed"), true},
		{"blocking", "BLPOP blocking 0", false},
		{"pipeline", s.pop("pipeline") + "\r\nDEL pipeline", false},
	}
	if s.holdsWrites {
		writes = append(writes, write{"plain", "DEL plain", false})
	}
	var leavers []*waiter
	for _, w := range writes {
		s.must(request("RPUSH", w.key, s.job("job")))
		leavers = append(leavers, s.newWaiter(forwarded))
	}
	s.must(request("RPUSH", "patient", s.job("job")))
	patient := s.newWaiter(forwarded)

	open := s.shut(s)
	for i, w := range writes {
		leavers[i].wait(w.request)
	}
	patient.wait(s.pop("patient"))
	time.Sleep(s.staysShut)
	for i, w := range writes {
		// A full close would free a backlog, and so open the gate before the others have left.
		if !w.halfClose && !s.backlog {
			leavers[i].Conn.Close()
		} else {
			leavers[i].halfClose()
		}
	}
	time.Sleep(moment)
	open()

	if got := patient.answer(); got != "job" {
		damage = fmt.Errorf("the client that stayed got %.40q", got)
	}
	time.Sleep(time.Second)
	for _, w := range writes {
		if s.admin.Get("EXISTS "+w.key) != ":1" {
			damage = errors.Join(damage, fmt.Errorf("%q has run after its client had left", w.request))
		}
	}
	return damage
}

// The reads of a client that has left still wait for their turn, so its connection can outlast the term.
func TestAbandonedWriteDoesNotRunOnTheNextPrimary(t *testing.T) {
	for name, leave := range map[string]func(*waiter){
		"close":      func(w *waiter) { w.Conn.Close() },
		"half-close": (*waiter).halfClose,
	} {
		t.Run(name, func(t *testing.T) {
			err := stageGate(t, gates[0], func(s *gateScene) error {
				_, epoch := primary(s.t, s.Shard, 0)
				s.must(request("SET", "job", s.job("job")))
				w := s.newWaiter(true)
				s.shut(s)
				w.wait("GET job\r\nDEL job")
				leave(w)
				time.Sleep(s.staysShut)

				if err := s.Fence.RequestHandover(s.t.Context(), etcdfence.Handover{To: s.other.ID}); err != nil {
					return err
				}
				next, _ := primary(s.t, s.Shard, epoch)
				time.Sleep(time.Second)
				if direct(s.t, s.Shard, next).Get("EXISTS job") != ":1" {
					return errors.New("the write has run after its client had left")
				}
				return nil
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
}

// A blockingPop is a command with a timeout. Its requests have placeholders in lower case.
type blockingPop struct {
	request, push, clear string
	create               string // "": a key needs no preparation
	onlyReads            bool
}

var blockingPops = []blockingPop{
	{request: "BRPOP key seconds", push: "LPUSH key element", clear: "DEL key"},
	{request: "BLMOVE key taken RIGHT LEFT seconds", push: "LPUSH key element", clear: "DEL key"},
	{request: "BLMPOP seconds 1 key RIGHT", push: "LPUSH key element", clear: "DEL key"},
	{request: "BZPOPMIN key seconds", push: "ZADD key 1 element", clear: "DEL key"},
	{
		request: "XREADGROUP GROUP g c BLOCK milliseconds STREAMS key >", push: "XADD key * f element", clear: "XTRIM key MAXLEN 0",
		create: "XGROUP CREATE key g 0 MKSTREAM",
	},
	{request: "XREAD BLOCK milliseconds STREAMS key 0", push: "XADD key * f element", clear: "XTRIM key MAXLEN 0", onlyReads: true},
}

func popsOutwaitTimeouts(s *gateScene) (damage error) {
	for _, p := range blockingPops {
		if s.holdsReads || !p.onlyReads {
			damage = errors.Join(damage, p.waitBeyondTimeout(s))
		}
	}
	return damage
}

// waitBeyondTimeout keeps the gate closed for longer than the timeouts of pops whose keys are in each state.
func (p blockingPop) waitBeyondTimeout(s *gateScene) (damage error) {
	const timeout = 100 * time.Millisecond
	name := strings.Fields(p.request)[0]
	fill := func(template, key string, timeout time.Duration) string {
		values := map[string]string{
			"key": name + ":" + key, "element": s.job("job"),
			"seconds": fmt.Sprint(timeout.Seconds()), "milliseconds": fmt.Sprint(timeout.Milliseconds()),
		}
		args := strings.Fields(template)
		for i, arg := range args {
			if value, found := values[arg]; found {
				args[i] = value
			}
		}
		return request(args...)
	}
	expect := func(w *waiter, when string, served bool) {
		got := w.answer()
		if (served && !strings.Contains(got, "job")) || (!served && got != "*-1" && got != "$-1") {
			damage = errors.Join(damage, fmt.Errorf("%s answered %.60q when %s", name, got, when))
		}
		w.Conn.Close()
	}

	if p.create != "" {
		for _, key := range []string{"early", "full", "cleared", "empty"} {
			s.must(fill(p.create, key, 0))
		}
	}
	s.must(fill(p.push, "full", 0), fill(p.push, "cleared", 0))
	time.Sleep(time.Second) // the log is sealed
	early, first, second := s.newWaiter(false), s.newWaiter(false), s.newWaiter(false)
	cleared, empty := s.newWaiter(false), s.newWaiter(false)

	began := time.Now()
	early.ask(fill(p.request, "early", s.shutTakes+timeout))
	open := s.shut(s, fill(p.push, "early", 0))
	if took := time.Since(began); took > s.shutTakes {
		s.t.Fatalf("closing the gate took %v", took)
	}
	first.wait(fill(p.request, "full", timeout))
	if !s.upload { // there it could overtake, because a pop behind an upload may queue again
		second.ask(fill(p.request, "full", timeout))
	}
	empty.ask(fill(p.request, "empty", timeout))
	if !s.holdsWrites { // otherwise nothing can overtake the pop
		cleared.wait(fill(p.request, "cleared", timeout))
		s.start(fill(p.clear, "cleared", 0))
	}
	time.Sleep(s.staysShut)
	open()
	time.Sleep(settle)

	expect(early, "it had blocked before the push", true)
	expect(first, "it came after the push", true)
	if !s.upload {
		expect(second, "it was the second for one element", p.onlyReads)
	}
	expect(empty, "its key was empty all along", false)
	if !s.holdsWrites {
		expect(cleared, "its key was cleared during the wait", false)
	}
	return damage
}
