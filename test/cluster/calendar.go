package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Calendar steps the wall clocks of machines on a Network together with that of the test's process, which is Isolated
// and so runs no other test. Clients and servers within that process therefore have the machines' time.
type Calendar struct {
	Age time.Duration // the sum of all steps

	t           testenv.TB
	theirs, own ClockShifter
	program     string // the copy that has the present Age
	machines    []*Machine
}

// NewCalendar takes the program that the machines run.
func (n *Network) NewCalendar(program string, machines ...*Machine) *Calendar {
	n.t.Helper()
	return &Calendar{
		t: n.t, theirs: NewClockShifter(n.t, program), own: ownClockShifter(n.t),
		program: filepath.Join(n.t.TempDir(), "redoubt"), machines: machines,
	}
}

// Advance steps the clocks of the running processes, and of those that start later. The exception is a child that is
// started as /proc/self/exe, which has the Age at which its parent started.
func (c *Calendar) Advance(by time.Duration) {
	c.t.Helper()
	c.Age += by
	must(c.t, os.Rename(c.theirs.Program(c.Age), c.program))
	for _, m := range c.machines {
		m.Host.Freeze() // no process may see a clock that has not stepped yet
		defer m.Host.Thaw()
	}
	for _, m := range c.machines {
		m.Install(c.program)
		engines, err := filepath.Glob(m.Dir.Path(home.Engines, "*"))
		must(c.t, err)
		for _, path := range engines {
			must(c.t, errors.Join(os.Remove(path), os.Symlink(c.program, path)))
		}
		for _, pid := range c.processesOn(m.Host) {
			c.theirs.Set(pid, c.Age)
		}
	}
	c.own.Set(os.Getpid(), c.Age)
}

// processesOn returns those that run a copy of the program.
func (c *Calendar) processesOn(h *Host) []int {
	c.t.Helper()
	program, err := os.Stat(c.program)
	must(c.t, err)
	return slices.DeleteFunc(h.pids(), func(pid int) bool {
		exe, err := os.Stat(fmt.Sprintf("/proc/%d/exe", pid))
		return err != nil || exe.Size() != program.Size()
	})
}

// ownClockShifter can only Set the calling process, whose program `go test` has built without a symbol table.
func ownClockShifter(t testenv.TB) ClockShifter {
	t.Helper()
	start := reflect.ValueOf(time.Now).Pointer()
	end := start
	for runtime.FuncForPC(end).Entry() == start {
		end++
	}
	memory, err := os.Open("/proc/self/mem")
	must(t, err)
	code := make([]byte, end-start)
	_, err = memory.ReadAt(code, int64(start))
	must(t, errors.Join(err, memory.Close()))
	at := bytes.Index(code, shiftedEpoch(0))
	if at < 0 {
		t.Fatalf("the test's time.Now lacks its epoch, or is already shifted")
	}
	return ClockShifter{t: t, address: int64(start) + int64(at)}
}
