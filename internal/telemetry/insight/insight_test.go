package insight

import (
	"bufio"
	"errors"
	"io"
	"math"
	"strconv"
	"strings"
	"testing"
	"time"
)

// A client's loop names one key in every fourth command, and no other one twice.
func TestHotKeysAreFoundAtABoundedCost(t *testing.T) {
	const commands = 1_000_000
	u := &Uses{Lasted: time.Second}
	for i := range commands {
		switch {
		case u.Skip():
		case i%4 == 1:
			u.Add(3, []byte("hot"), true, u.Take())
		default:
			u.Add(0, []byte(strconv.Itoa(i)), false, u.Take())
		}
	}
	if len(u.keys) > 3500 {
		t.Errorf("%d keys are kept", len(u.keys))
	}
	hot := Hottest([]*Uses{u})
	if len(hot) != 1 || hot[0].Name != "hot" || hot[0].DB != 3 || hot[0].Reads != 0 || math.Abs(hot[0].Writes/commands-0.25) > 0.1 {
		t.Errorf("%+v", hot)
	}
}

func TestSearchKeepsTheLargestOnce(t *testing.T) {
	var s Search
	alike := strings.Repeat("\x1b", 5000)
	for i := range 200 {
		if size := i * 37 % 100; s.Meet(int64(size)) {
			s.Add([]byte(alike+strconv.Itoa(size)), LargeKey{Bytes: int64(size)})
		}
	}
	if len(s.Keys) != Top {
		t.Fatalf("%d keys", len(s.Keys))
	}
	for i, k := range s.Keys {
		if k.Bytes != int64(99-i) || k.Name != strings.Repeat(`\x1b`, maxName)+"... (4874 more bytes)" {
			t.Errorf("place %d: %+v", i, k)
		}
	}
}

func TestSamplesStayBoundedAndInOrder(t *testing.T) {
	var all []Sample
	for i := range int64(1000) {
		all = Append(all, Sample{Time: i})
	}
	if len(all) != Kept || len(After(all, 997)) != 2 {
		t.Fatalf("%d samples, ending with %v", len(all), After(all, 997))
	}
	if got := After(Append(all, Sample{Time: 900, Keys: 1}), 899); len(got) != 1 || got[0].Keys != 1 {
		t.Errorf("after the clock was set back: %v", got)
	}
	if After(all, 899)[0].Keys != 0 {
		t.Error("what a reader has was changed")
	}
}

func hearing(text string) *Conn {
	return NewConn(struct {
		io.Reader
		io.Writer
	}{strings.NewReader(text), io.Discard})
}

func TestAnEndlessAnswerIsRefused(t *testing.T) {
	if _, err := hearing(strings.Repeat(" ", maxLine) + "{}\n").Ask(Question{}); !errors.Is(err, bufio.ErrTooLong) {
		t.Error(err)
	}
}

func FuzzReport(f *testing.F) {
	f.Add(`{"samples":[{"time":2},{"time":1}],"keys":{"slow":[{"arguments":["k"]}],"large":{"keys":[{"name":"k"}]}}}`)
	f.Fuzz(func(t *testing.T, text string) {
		r, _ := hearing(text).Ask(Question{})
		if n := len(Append(r.Samples, r.Samples...)); n > Kept {
			t.Errorf("%d samples", n)
		}
		if (r.Keys.Anonymous() == nil) != (r.Keys == nil) {
			t.Error("keys came or went")
		}
	})
}
