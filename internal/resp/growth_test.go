package resp

import (
	"fmt"
	"strings"
	"testing"
)

// multibulkOf returns a command whose arguments have the given sizes, repeated so many times.
func multibulkOf(times int, sizes ...int) string {
	var args strings.Builder
	for _, size := range sizes {
		fmt.Fprintf(&args, "$%d\r\n%s\r\n", size, strings.Repeat("x", size))
	}
	return fmt.Sprintf("*%d\r\n", times*len(sizes)) + strings.Repeat(args.String(), times)
}

// fillAndCount is Fill. It returns how many bytes that has moved, and checks the new buffer against Needs.
func fillAndCount(t *testing.T, r *Reader, src *cut) (moved int) {
	t.Helper()
	var first *byte
	waiting, size, needs := r.Buffered(), r.Size(), r.Needs()
	if waiting > 0 {
		first = &r.buf[r.r]
	}
	if err := r.Fill(src); err != nil {
		t.Fatal(err)
	}
	if r.Size() > max(size, needs, keepBuffer) {
		t.Fatalf("the buffer has grown from %d to %d bytes, after Needs returned %d", size, r.Size(), needs)
	}
	if first == &r.buf[r.r] {
		return 0
	}
	return waiting
}

// readCommand reads one command, which the Reader may move only a few times.
func readCommand(t *testing.T, r *Reader, command string) {
	t.Helper()
	r.SetAuthenticated(true)
	moved := 0
	for src := (&cut{command, whole}); ; {
		moved += fillAndCount(t, r, src)
		if moved > 5*len(command) {
			t.Fatalf("%d bytes were moved for the first %d of %d", moved, r.Buffered(), len(command))
		}
		_, ok, err := r.Next()
		if err != nil {
			t.Fatal(err)
		}
		if ok {
			return
		}
	}
}

func TestManyArgumentsAreMovedFewTimes(t *testing.T) {
	for _, sizes := range [][]int{{0}, {1}, {100}, {8, 1024}, {20_000}, {1, 1, 300_000}, {1_100_000}} {
		for _, total := range []int{60_000, 600_000, 12_000_000} {
			times := total / len(multibulkOf(1, sizes...))
			if times < 2 || times > 200_000 {
				continue
			}
			t.Run(fmt.Sprint(times, sizes), func(t *testing.T) {
				r, command := NewReader(Limits{}), multibulkOf(times, sizes...)
				readCommand(t, r, command)
				if r.Size() > max(2*len(command), keepBuffer) {
					t.Errorf("the buffer has %d bytes for a command of %d", r.Size(), len(command))
				}
			})
		}
	}
}

// The value may be stored with its buffer, so the buffer must have little else.
func TestBufferFitsALargeValue(t *testing.T) {
	const value = 3 << 20
	for _, c := range []struct {
		sizes []int
		spare int
	}{
		{[]int{3, 1, value}, 0},
		{[]int{3, 1, value, 2, 4}, minBuffer},
		{[]int{3, 1, value, 4, 5000}, 0},
		{[]int{4, 1, 1, value, 1, 5000, 1, 1}, value / 2},
	} {
		r, command := NewReader(Limits{}), multibulkOf(1, c.sizes...)
		readCommand(t, r, command)
		if spare := r.Size() - len(command); spare > c.spare {
			t.Errorf("%v: the buffer has %d spare bytes, want at most %d", c.sizes, spare, c.spare)
		}
	}
}

// A server reads ahead while its client waits. If the client sends faster than its commands run, the buffer stays full.
func TestSaturatedPipelineIsMovedFewTimes(t *testing.T) {
	const commands = 30_000
	pipeline := strings.Repeat(multibulkOf(1, 3, 100), commands)
	r := NewReader(Limits{Request: len(pipeline) / 4})
	src, moved := &cut{pipeline, whole}, 0
	for i := range commands {
		for src.data != "" && !r.Saturated() {
			moved += fillAndCount(t, r, src)
		}
		if moved > 10*len(pipeline) {
			t.Fatalf("%d bytes were moved for the first %d commands", moved, i)
		}
		if _, ok, err := r.Next(); !ok {
			t.Fatalf("command %d is missing: %v", i, err)
		}
	}
}
