package jsonlog

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
)

func TestWriter(t *testing.T) {
	writes := []string{"two\nlines\n", "in ", `{"msg":"own"}` + "\n", "pieces\n", "\n", "{no json\n", "{\n}\n"}
	write := func(on bool) string {
		var out strings.Builder
		w := NewWriter(&out, slog.LevelInfo, func() bool { return on })
		for _, text := range writes {
			fmt.Fprint(w, text)
		}
		return out.String()
	}
	if got := write(false); got != strings.Join(writes, "") {
		t.Errorf("text became %q", got)
	}
	var got []string
	for line := range strings.Lines(write(true)) {
		var record struct{ Msg string }
		if err := json.Unmarshal([]byte(line), &record); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		got = append(got, record.Msg)
	}
	if want := []string{"two\nlines", "own", "in pieces", "{no json", "{\n}"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
