package node

import (
	"errors"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

func TestAdmissionKeepsTheReserve(t *testing.T) {
	const mib, open = 1 << 20, 56<<20 - wal.Overhead // of 64 MiB
	for name, c := range map[string]struct {
		head headUse
		size int64
		want string
	}{
		"up to the reserve":           {headUse{limit: 64 * mib, committed: open - 100}, 100, ""},
		"into the reserve":            {headUse{limit: 64 * mib, committed: open - 100, queued: 1}, 100, "LOGFULL the log head holds"},
		"large, by reference":         {headUse{limit: 64 * mib, committed: 50 * mib}, 100 * mib, ""},
		"large, in pieces":            {headUse{limit: 64 * mib, committed: open - 2*mib, down: true}, 2 * mib, ""},
		"large, without room":         {headUse{limit: 64 * mib, committed: open - 2*mib, down: true}, 2*mib + 1, "LOGFULL a write of"},
		"tiny head":                   {headUse{limit: 256 << 10, committed: 192<<10 - wal.Overhead}, 1, "LOGFULL the log head holds"},
		"nearly all of a small head":  {headUse{limit: mib}, mib - headReserve - wal.Overhead, ""},
		"more than a small head does": {headUse{limit: mib}, mib - headReserve, "ERR a write of"},
	} {
		c.head.outage = s3segments.Outage{Err: errors.New("refused")}
		if err := c.head.admit(c.size); (err != nil) != (c.want != "") || err != nil && !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}
