package resp

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// discardedAs stands for ErrDiscarded in the result of readLimited.
const discardedAs = "(discarded)"

// readLimited returns each command of a stream as one string, and the final error. It does between two reads what a
// server may do.
func readLimited(t testing.TB, limit int, data string, size func() int) (commands []string, _ error) {
	r := NewReader(Limits{Request: limit, Inline: 1 << 10})
	r.SetAuthenticated(true)
	for src := (&cut{data, size}); ; {
		r.SetFrugal(size()%2 == 0)
		r.Trim()
		r.Release()
		before, needs := r.Size(), r.Needs()
		if err := r.Fill(src); err != nil {
			return commands, err
		}
		if r.Size() > max(before, needs, keepBuffer) || r.Size() > max(r.mostBuffer(), keepBuffer) {
			t.Fatalf("the buffer has grown from %d to %d bytes, after Needs returned %d", before, r.Size(), needs)
		}
		for {
			args, ok, err := r.Next()
			if err == ErrDiscarded {
				commands = append(commands, discardedAs)
				continue
			} else if err != nil {
				return commands, err
			} else if !ok {
				break
			}
			commands = append(commands, fmt.Sprintf("%s", args))
		}
	}
}

// The arguments look like commands, so a byte of them that is taken for the next request shows.
func TestOversizedRequestsAreDiscarded(t *testing.T) {
	const limit = 100_000
	for seed := range uint64(20) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		var stream strings.Builder
		var want []string
		for range 8 {
			args, size := make([]string, []int{1, 3, 2000}[rnd.IntN(3)]), []int{100, limit / 2, 3 * limit}[rnd.IntN(3)]
			fmt.Fprintf(&stream, "*%d\r\n", len(args))
			for i := range args {
				args[i] = strings.Repeat("PING\r\n", size/len(args)/6)
				fmt.Fprintf(&stream, "$%d\r\n%s\r\n", len(args[i]), args[i])
			}
			want = append(want, fmt.Sprintf("%s", args))
			if size > limit {
				want[len(want)-1] = discardedAs
			}
		}
		for _, size := range []func() int{whole, randomCuts(seed)} {
			if got, err := readLimited(t, limit, stream.String(), size); err != io.EOF || !slices.Equal(got, want) {
				t.Fatalf("seed %d: got %.20q (%v), want %.20q", seed, got, err, want)
			}
		}
	}
}

func TestNeedsIgnoresAMereHeader(t *testing.T) {
	const size = 10 << 20
	r := NewReader(Limits{})
	r.SetAuthenticated(true)
	for src := (&cut{bigCommand(size), whole}); r.Needs() < size; {
		if r.Buffered() > 2*keepBuffer {
			t.Fatalf("Needs is %d after %d bytes", r.Needs(), r.Buffered())
		}
		if err := r.Fill(src); err != nil {
			t.Fatal(err)
		}
		_, _, _ = r.Next()
	}
	if r.Buffered() < keepBuffer {
		t.Errorf("%d bytes have claimed %d", r.Buffered(), r.Needs())
	}
}

// Discarding a request changes nothing about the others.
func FuzzDiscard(f *testing.F) {
	f.Add("*2\r\n$4\r\nECHO\r\n$12\r\nPING\r\nPING\r\n\r\n*1\r\n$4\r\nPING\r\n", uint8(20))
	f.Add("*3\r\n$9\r\n123456789\r\n$0\r\n\r\n$x\r\n", uint8(5))
	f.Fuzz(func(t *testing.T, data string, limit uint8) {
		want, wantErr := readLimited(t, 0, data, whole)
		got, err := readLimited(t, int(limit), data, bytewise)
		same := func(got, want string) bool { return got == want || got == discardedAs }
		if !slices.EqualFunc(got, want, same) || err.Error() != wantErr.Error() {
			t.Fatalf("got %q (%v), want %q (%v)", got, err, want, wantErr)
		}
	})
}
