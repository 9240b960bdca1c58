package main

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"
)

// mostStolen is the share of the processors' time that the host of a virtual machine may give to others
// during a measurement. Beyond it ratios move by a factor of two.
const mostStolen = 0.05

// ticks is the time of all processors since the machine's start.
type ticks struct{ all, stolen, idle uint64 }

// readTicks is zero where the system does not tell.
func readTicks() ticks {
	stat, _ := os.ReadFile("/proc/stat")
	return parseTicks(string(stat))
}

// parseTicks reads the first line of /proc/stat: "cpu", then eight times of which steal is the last.
func parseTicks(stat string) (t ticks) {
	fields := strings.Fields(stat)
	if len(fields) < 9 || fields[0] != "cpu" {
		return ticks{}
	}
	const idle, iowait = 3, 4
	for i, f := range fields[1:9] {
		n, err := strconv.ParseUint(f, 10, 64)
		if err != nil {
			return ticks{}
		}
		t.all, t.stolen = t.all+n, n
		if i == idle || i == iowait {
			t.idle += n
		}
	}
	return t
}

// stolenSince is the share of the processors' time that the host has taken since before.
func (t ticks) stolenSince(before ticks) float64 {
	return float64(t.stolen-before.stolen) / float64(max(t.all-before.all, 1))
}

// busySince is the share of the processors' time that was not idle since before; 0 if the system does not tell.
func (t ticks) busySince(before ticks) float64 {
	all := float64(t.all) - float64(before.all)
	return (all - float64(t.idle) + float64(before.idle)) / max(all, 1)
}

// referee repeats measurements that the host has disturbed, whichever server's they are and whatever came out.
type referee struct {
	left time.Duration // for repeating

	counted, repeated int
	disturbed         int // of counted: no time was left
}

// take measures until the host has kept out of it, or the time for that is used up.
func (r *referee) take(now func() ticks, measure func() (sample, error)) (sample, error) {
	for {
		before, began := now(), time.Now()
		s, err := measure()
		if err != nil {
			return s, err
		}
		after := now()
		s.Busy = after.busySince(before)
		if after.stolenSince(before) > mostStolen {
			if r.left -= time.Since(began); r.left > 0 {
				r.repeated++
				continue
			}
			r.disturbed++
		}
		r.counted++
		return s, nil
	}
}

// write reports any CPU steal. The text also appears in the manual, below the table that it qualifies.
func (r *referee) write(w io.Writer) {
	if r.repeated > 0 {
		fmt.Fprintf(w, "\nMeasurements repeated because CPU steal exceeded %.0f %%: %d.\n", 100*mostStolen, r.repeated)
	}
	if r.disturbed > 0 {
		fmt.Fprintf(w, "\n**CPU steal exceeded %.0f %% in %d of the %d measurements used**, because the time for repeats (`-repeat`) ran out.\n",
			100*mostStolen, r.disturbed, r.counted)
	}
}
