package changescmd

import (
	"bufio"
	"bytes"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/jobs/changes"
)

func TestLongChangesAreShortenedOnlyOnATerminal(t *testing.T) {
	t.Setenv("TERM", "xterm")
	terminal, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0) // a character device too
	if err != nil {
		t.Fatal(err)
	}
	defer terminal.Close()
	key, long := changes.Bytes("k"), changes.Bytes(strings.Repeat("é", 1<<19))
	c := &changes.Change{Cause: "expiry", Effects: []changes.Effect{
		{Command: []changes.Bytes{[]byte("SET"), key, long, []byte("KEEPTTL")}, Deltas: []changes.Delta{{Key: key, Type: "string", Edit: changes.Edit{Value: changes.JSON(long)}}}},
		{Command: slices.Repeat([]changes.Bytes{key}, 100_000)},
	}, Values: []changes.Value{{Key: long, Type: "string", Value: changes.JSON(long)}}}

	var f changeFormat
	var note bytes.Buffer
	f.fitTo(terminal)
	text := printed(t, &f, c)
	f.explain(&note)
	if len(text) > 8<<10 || !utf8.Valid(text) {
		t.Errorf("%d bytes on a terminal, valid UTF-8: %t", len(text), utf8.Valid(text))
	}
	clitest.WantContains(t, "the text", string(text), `\xa9"...(`, " arguments more)  # by expiry\n", `~ [0] k string {"length":0,"value":"é`)
	clitest.WantContains(t, "the note", note.String(), "--full")

	var piped changeFormat
	piped.fitTo(&note)
	full, asJSON := changeFormat{full: true}, changeFormat{json: true}
	full.fitTo(terminal)
	asJSON.fitTo(terminal)
	for _, f := range []changeFormat{piped, full, asJSON} {
		if text := printed(t, &f, c); len(text) < 4<<20 || f.shortened {
			t.Errorf("%+v: %d bytes", f, len(text))
		}
	}
}

func printed(t *testing.T, f *changeFormat, c *changes.Change) []byte {
	var text bytes.Buffer
	w := bufio.NewWriter(&text)
	err := errors.Join(f.write(w, c), w.Flush())
	if err != nil {
		t.Fatal(err)
	}
	return text.Bytes()
}

// largestWrite is a writer that keeps the size of its largest write.
type largestWrite int

func (l *largestWrite) Write(p []byte) (int, error) {
	*l = max(*l, largestWrite(len(p)))
	return len(p), nil
}

func TestLargeKeyIsPrintedEffectByEffect(t *testing.T) {
	const size = 10_000
	push := changes.Effect{Command: []changes.Bytes{[]byte("RPUSH"), []byte("jobs"), bytes.Repeat([]byte("x"), size)}}
	c := &changes.Change{Cause: changes.CauseSnapshot, Effects: slices.Repeat([]changes.Effect{push}, 100)}
	for _, f := range []changeFormat{{}, {json: true}} {
		var largest largestWrite
		err := f.write(bufio.NewWriter(&largest), c)
		if err != nil || largest == 0 || largest > 2*size {
			t.Errorf("%+v: a write of %d bytes, %v", f, largest, err)
		}
	}
}
