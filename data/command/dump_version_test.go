package command_test

import (
	"strings"
	"testing"
)

// Nodes of the same format level may not read RDB version 15. Redis replicates HIMPORT as such a dump, without a checksum.
func TestRestoreLogsNoDumpOfVersion15(t *testing.T) {
	const footer = "\x0f\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	for body, read := range map[string]string{"\x1f\x01\x01\x01f\x01v": "HGET k f", "\x00\x01v": "GET k"} {
		s := newJSONSubject(t, 2)
		s.strict = true
		if got := s.ask("RESTORE", "k", "0", body+footer); got != "+OK" {
			t.Fatal(got)
		}
		logged := strings.TrimSuffix(s.loggedEffects()[0], " ABSTTL REPLACE")
		if version := logged[len(logged)-len(footer)]; version > 14 {
			t.Errorf("the log has %q", logged)
		}
		s.converse(read + " -> v")
	}
}
