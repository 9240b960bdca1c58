package changescmd

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/clitest"
	"github.com/redoubtdb/redoubt/internal/app/changes"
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
	text := f.append(nil, c)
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
		if text := f.append(nil, c); len(text) < 4<<20 || f.shortened {
			t.Errorf("%+v: %d bytes", f, len(text))
		}
	}
}
