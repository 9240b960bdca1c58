package audit

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/test/bubble"
)

func decode(t *testing.T, lines []byte) (all []Event) {
	t.Helper()
	for line := range bytes.Lines(lines) {
		var e Event
		if err := json.Unmarshal(line, &e); err != nil || !printable.Is(string(line[:len(line)-1])) {
			t.Fatalf("%q: %v", line, err)
		}
		all = append(all, e)
	}
	return all
}

func TestAnEventIsOneBoundedLine(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		l := New(Options{Source: "node a", Cluster: "shop"}, Stream("out", &out))
		const actor = "eve\n{}\x1b\u009b\u202e"
		l.Record(Event{Action: "command", Actor: actor, Command: append([]string{strings.Repeat("x", 1<<20)}, make([]string, 1e5)...)})
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		all := decode(t, out.Bytes())
		if e := all[0]; len(all) != 1 || out.Len() > 2*maxText || e.Actor != actor || e.Source != "node a" || e.Cluster != "shop" || e.Outcome != OK || e.Time.IsZero() {
			t.Errorf("got %.3000s", &out)
		}
	})
}

// A destination that stands still holds up neither the caller nor another destination, and a
// flood of refusals does not cost the record of a change.
func TestDropsAreCountedAndSaid(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var slow, quick bytes.Buffer
		goOn := make(chan struct{})
		l := New(Options{Queue: 4096}, Destination{Write: func(_ context.Context, lines []byte) error {
			<-goOn
			slow.Write(lines)
			return nil
		}}, Stream("quick", &quick))
		for range 500 {
			l.Record(Event{Action: "login", Outcome: Denied})
			synctest.Wait()
		}
		l.Record(Event{Action: "cluster.delete", Resource: "clusters/shop"})
		close(goOn)
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		seen := map[string]int64{}
		for _, e := range decode(t, slow.Bytes()) {
			seen[e.Action] += max(e.Count, 1)
		}
		if n := l.Dropped(); n == 0 || seen["audit.dropped"] != n || seen["login"]+n != 500 || seen["cluster.delete"] != 1 {
			t.Errorf("%d dropped, and written: %v", n, seen)
		}
		if n := len(decode(t, quick.Bytes())); n != 501 {
			t.Errorf("the other destination has %d", n)
		}
	})
}

func TestDestinationThatFails(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		back := time.Now().Add(time.Minute)
		l := New(Options{},
			Destination{Name: "stuck", Write: func(ctx context.Context, _ []byte) error { <-ctx.Done(); return ctx.Err() }},
			Destination{Name: "gone", Write: func(context.Context, []byte) error { return errors.New("no") }},
			Destination{Name: "back", Write: func(_ context.Context, lines []byte) error {
				if time.Now().Before(back) {
					return errors.New("away")
				}
				out.Write(lines)
				return nil
			}})
		l.Record(Event{Action: "a"})
		time.Sleep(2 * time.Minute)
		err := l.Close()
		if err == nil || !strings.Contains(err.Error(), "stuck") || !strings.Contains(err.Error(), "gone") || strings.Contains(err.Error(), "back") {
			t.Errorf("Close: %v", err)
		}
		if len(decode(t, out.Bytes())) != 1 {
			t.Errorf("got %s", &out)
		}
	})
}

func TestFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit")
	if _, err := File(filepath.Join(path, "none")); err == nil {
		t.Error("a file in no folder is taken")
	}
	d, err := File(path)
	write := func(s string) error { return d.Write(t.Context(), []byte(s)) }
	if err := errors.Join(err, write("torn"), write("a\n"), os.Rename(path, path+".1"), write("b\n")); err != nil {
		t.Fatal(err)
	}
	old, _ := os.ReadFile(path + ".1")
	now, _ := os.ReadFile(path)
	if st, _ := os.Stat(path); string(old) != "torn\na\n" || string(now) != "b\n" || st.Mode().Perm() != 0o600 {
		t.Errorf("%q, then %q", old, now)
	}
}
