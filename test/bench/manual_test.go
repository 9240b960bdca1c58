package main

import (
	"io"
	"strings"
	"testing"
	"time"
)

func TestFillPage(t *testing.T) {
	const section = "Caption, $1.\n\n| a | b | c |\n|---|--:|--:|\n| GET | 1 | 2 |\n| SET | 3 | 4 |"
	const report = "\n## Speed\n\n" + section + "\n# Header\n\n## Run\n\nToday.\n"
	for marker, want := range map[string]string{
		"Speed":                    section,
		"Run":                      "Today.",
		"Speed; 2 columns of SET":  "| a | b |\n|---|--:|\n| SET | 3 |",
		"Size":                     "",
		"Speed; 2 columns of DEL":  "",
		"Speed; 4 columns of SET":  "",
		"Speed; 2 columns of (":    "",
		"Speed; columns":           "",
		"Run -->\n<!-- bench: Run": "",
	} {
		page := func(text string) string {
			return strings.Repeat("Before\n<!-- bench: "+marker+" -->\n\n"+text+"\n\n<!-- end -->\nAfter\n", 2)
		}
		if got, err := fillPage(page("old"), report); (err != nil) != (want == "") || err == nil && got != page(want) {
			t.Errorf("%s: got %q, %v", marker, got, err)
		}
	}
}

func TestManualPartsParse(t *testing.T) {
	for _, part := range manualParts {
		if _, err := parseFlags(strings.Fields(part), io.Discard); err != nil {
			t.Errorf("%s: %v", part, err)
		}
	}
}

func TestRounded(t *testing.T) {
	for v, want := range map[float64]string{0: "0.00", 0.126: "0.13", 13.84: "13.8", 480.4: "480", 27_149: "27,100", 999_600: "1,000,000"} {
		if got := rounded(v); got != want {
			t.Errorf("%v: got %s, want %s", v, got, want)
		}
	}
}

func TestParseProcess(t *testing.T) {
	got, ok := parseProcess("42 (a) b) S 7 42 42 0 -1 4194304 9 9 9 9 1 2 4 8 20 0")
	if want := (process{42, 7, 150 * time.Millisecond}); !ok || got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if _, ok := parseProcess(""); ok {
		t.Error("a process that has exited was parsed")
	}
}
