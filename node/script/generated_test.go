package script_test

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/script"
	"github.com/redoubtdb/redoubt/test/luagen"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	batchSize       = 50      // programs per round trip
	progressEvery   = 10_000  // programs
	mostDifferences = 10      // before a test stops
	mostPauses      = 100_000 // before a program counts as endless
)

// Generated programs have the same results and error messages as on Redis.
func TestGeneratedProgramsEqualRedis(t *testing.T) {
	redis := startOracle(t)
	in := script.New(256 << 20)
	compareGenerated(t, testenv.Rounds(t, 2000), redis, func(programs []string) (replies [][]byte) {
		for _, p := range programs {
			replies = append(replies, evaluate(in, p))
		}
		return replies
	})
}

// Generated programs are deterministic: two Redis processes, with different addresses and different
// histories, agree on them.
func TestGeneratedProgramsAreDeterministic(t *testing.T) {
	first, second := startOracle(t), startOracle(t)
	compareGenerated(t, testenv.Rounds(t, 300), first, func(programs []string) [][]byte {
		second.Do("EVAL", "local t = {} for i = 1, 1000 do t[i] = {math.random()} end", "0")
		second.send(programs)
		return second.receive(len(programs))
	})
}

// compareGenerated compares what Redis and run reply to n programs.
func compareGenerated(t *testing.T, n int, redis oracle, run func(programs []string) [][]byte) {
	first := testenv.Seed(t, 1)
	var stats outcomes
	differences := 0
	for done := 0; done < n; done += batchSize {
		programs := make([]string, min(batchSize, n-done))
		for i := range programs {
			programs[i] = luagen.Program(first + uint64(done+i))
		}
		redis.send(programs)
		got := run(programs)
		for i, want := range redis.receive(len(programs)) {
			stats.add(want)
			if bytes.Equal(got[i], want) {
				continue
			}
			seed := first + uint64(done+i)
			t.Errorf("seed %d: %s\nrepeat: REDOUBT_TEST_SEED=%d REDOUBT_TEST_ROUNDS=1 go test -run %s ./node/script\n%s",
				seed, firstDifference(got[i], want), seed, t.Name(), numbered(programs[i]))
			if differences++; differences == mostDifferences {
				t.FailNow()
			}
		}
		redis.Do("SCRIPT", "FLUSH", "SYNC")
		if stats.programs%progressEvery == 0 {
			t.Logf("%d programs, %d differences", stats.programs, differences)
		}
	}
	stats.check(t)
}

// oracle is a connection to a Redis that compares strings by their bytes.
type oracle struct{ *commandtest.Client }

func startOracle(t *testing.T) oracle {
	return oracle{commandtest.Dial(t, testenv.Redis8.Start(t, "--locale-collate", "C").Addr)}
}

func (o oracle) send(programs []string) {
	for _, p := range programs {
		o.Send([]byte("EVAL"), []byte(p), []byte("0"))
	}
	o.Flush()
}

func (o oracle) receive(n int) (replies [][]byte) {
	for range n {
		replies = append(replies, o.Receive())
	}
	return replies
}

// evaluate returns the reply to EVAL.
func evaluate(in *script.Interpreter, source string) []byte {
	out := &resp.Writer{Proto: 2}
	if s, err := script.Compile(source); err != nil {
		out.Error("ERR " + err.Error())
	} else {
		in.Run(&emptyHost{}, s, nil, nil, out)
	}
	return out.B
}

// emptyHost has no commands, and stops a script that does not terminate.
type emptyHost struct{ pauses int }

func (*emptyHost) Call(int, [][]byte) []byte              { return []byte("-ERR unknown command\r\n") }
func (*emptyHost) Allowed([][]byte) (allowed, known bool) { return false, false }
func (*emptyHost) Log(int, string)                        {}
func (*emptyHost) OverLimit()                             {}

func (h *emptyHost) Pause() error {
	if h.pauses++; h.pauses > mostPauses {
		return script.Error("the program does not terminate")
	}
	return nil
}

// firstDifference describes the first line in which two traces differ.
func firstDifference(got, want []byte) string {
	g, w := traceLines(got), traceLines(want)
	i, previous := 0, ""
	for ; i < len(g)-1 && i < len(w)-1 && g[i] == w[i]; i++ {
		previous = g[i]
	}
	return fmt.Sprintf("trace line %d differs\nafter %.300q\n  got %.2000q\n want %.2000q", i+1, previous, g[i], w[i])
}

// traceLines splits a reply into the elements of its array and a final marker.
func traceLines(reply []byte) []string {
	lines := strings.Split(string(reply), "\r\n$")
	if len(lines) > 1 {
		lines = lines[1:]
	}
	for i, line := range lines {
		if length, rest, _ := strings.Cut(line, "\r\n"); strings.Trim(length, "0123456789") == "" {
			lines[i] = strings.TrimSuffix(rest, "\r\n")
		}
	}
	return append(lines, "(end)")
}

// numbered numbers the lines of a program as Lua counts them.
func numbered(program string) string {
	var b strings.Builder
	program = strings.NewReplacer("\r\n", "\n", "\n\r", "\n", "\r", "\n").Replace(program)
	for i, line := range strings.Split(program, "\n") {
		fmt.Fprintf(&b, "%4d  %s\n", i+1, line)
	}
	return b.String()
}

// outcomes counts how programs end on Redis.
type outcomes struct {
	programs, syntaxErrors, uncaught, traces, lines, sections, completed int
}

func (o *outcomes) add(reply []byte) {
	o.programs++
	switch {
	case bytes.HasPrefix(reply, []byte("-ERR Error compiling")):
		o.syntaxErrors++
	case reply[0] == '-':
		o.uncaught++
	case reply[0] == '*' && bytes.Contains(reply, []byte("'section'")):
		n, _ := strconv.Atoi(string(reply[1:bytes.IndexByte(reply, '\r')]))
		o.traces++
		o.lines += n
		for _, rest := range bytes.Split(reply, []byte("\n'section', "))[1:] {
			o.sections++
			if _, result, _ := bytes.Cut(rest, []byte(", ")); bytes.HasPrefix(result, []byte("true")) {
				o.completed++
			}
		}
	}
}

// check fails if the generator no longer produces a useful mix of programs.
func (o *outcomes) check(t *testing.T) {
	t.Logf("%+v", *o)
	if o.programs < 300 {
		return // too few for statistics
	}
	for _, c := range []struct {
		what             string
		value, low, high int
	}{
		{"percentage of programs with a syntax error", 100 * o.syntaxErrors / o.programs, 3, 15},
		{"percentage of programs with an uncaught error", 100 * o.uncaught / o.programs, 2, 12},
		{"percentage of programs that return a trace", 100 * o.traces / o.programs, 72, 92},
		{"percentage of sections that run to their end", 100 * o.completed / max(o.sections, 1), 55, 95},
		{"mean number of lines in a trace", o.lines / max(o.traces, 1), 30, 300},
	} {
		if c.value < c.low || c.value > c.high {
			t.Errorf("%s: %d, want %d to %d", c.what, c.value, c.low, c.high)
		}
	}
}
