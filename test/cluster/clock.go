package cluster

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// wallEpoch is the number of seconds from 1885 to 1970, which time.Now adds to the system's time.
const wallEpoch = 2682288000

// ClockShifter gives a test's own processes a wrong wall clock, by changing that constant in their code. It needs no
// special build, and leaves the monotonic clock alone, as a real step does. It works on linux/amd64.
type ClockShifter struct {
	t               testenv.TB
	program         string
	offset, address int64 // of the constant, in the file and in memory
}

// NewClockShifter takes a Go program that has its symbol table.
func NewClockShifter(t testenv.TB, program string) ClockShifter {
	t.Helper()
	f, err := elf.Open(program)
	must(t, err)
	defer f.Close()
	symbols, err := f.Symbols()
	must(t, err)
	i := slices.IndexFunc(symbols, func(s elf.Symbol) bool { return s.Name == "time.Now" })
	if i < 0 || f.Type != elf.ET_EXEC {
		t.Fatalf("%s has no time.Now at a fixed address", program)
	}
	text, code := f.Sections[symbols[i].Section], make([]byte, symbols[i].Size)
	start := int64(symbols[i].Value - text.Addr)
	_, err = text.ReadAt(code, start)
	must(t, err)
	if n := bytes.Count(code, shiftedEpoch(0)); n != 1 {
		t.Fatalf("time.Now has its epoch %d times on this architecture and version of Go, want once", n)
	}
	at := start + int64(bytes.Index(code, shiftedEpoch(0)))
	return ClockShifter{t, program, int64(text.Offset) + at, int64(text.Addr) + at}
}

func shiftedEpoch(by time.Duration) []byte {
	return binary.LittleEndian.AppendUint32(nil, uint32(wallEpoch+int64(by/time.Second)))
}

// Program returns a copy of the program whose clock is ahead, or behind for a negative duration.
func (c ClockShifter) Program(by time.Duration) string {
	c.t.Helper()
	b, err := os.ReadFile(c.program)
	must(c.t, err)
	copy(b[c.offset:], shiftedEpoch(by))
	path := filepath.Join(c.t.TempDir(), filepath.Base(c.program))
	must(c.t, os.WriteFile(path, b, 0o700))
	return path
}

// Set steps the clock of a running process of the program to the true time plus a duration.
func (c ClockShifter) Set(pid int, by time.Duration) {
	c.t.Helper()
	memory, err := os.OpenFile(fmt.Sprintf("/proc/%d/mem", pid), os.O_WRONLY, 0)
	must(c.t, err)
	_, err = memory.WriteAt(shiftedEpoch(by), c.address)
	must(c.t, errors.Join(err, memory.Close()))
}
