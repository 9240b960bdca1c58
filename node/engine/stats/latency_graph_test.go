package stats

import (
	"regexp"
	"testing"
)

func TestLatencyGraph(t *testing.T) {
	e := latencyEvent{max: 900}
	for i, ms := range []int64{100, 200, 290, 300, 100, 150} {
		e.samples = append(e.samples, latencySample{at: 1000 + int64(i), ms: ms})
	}
	e.samples[0].at, e.samples[1].at = 1010-2*24*3600, 1010-7200
	e.samples[2].at = 1010 - 60
	const want = "ev - high 300 ms, low 100 ms (all time high 900 ms)\n" +
		"--------------------------------------------------------------------------------\n" +
		"  ##  \n" +
		" _||  \n" +
		" ||| _\n" +
		"_|||_|\n" +
		"      \n" +
		"221765\n" +
		"dhmsss\n"
	if got := e.graph("ev", 1010); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	for range 100 {
		e.samples = append(e.samples, e.samples[5])
	}
	if got := e.graph("ev", 1010); len(regexp.MustCompile(`(?m)^ {26}$`).FindAllString(got, -1)) == 0 {
		t.Errorf("106 samples are not drawn in two lines:\n%s", got)
	}
}
