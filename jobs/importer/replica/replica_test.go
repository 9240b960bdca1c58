package replica

import (
	"bytes"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
)

func TestAbsolute(t *testing.T) {
	for sent, want := range map[string]string{
		"expire k 2": "PEXPIREAT k 7000", "PEXPIRE k 2": "PEXPIREAT k 5002", "EXPIRE k 9223372036854775807": "PEXPIREAT k 9223372036854775807",
		"SETEX k 2 v": "SET k v PXAT 7000", "PSETEX k 2 v": "SET k v PXAT 5002", "SET ex px nx ex 2": "SET ex px nx PXAT 7000",
		"SET k v IFEQ ex PXAT 9": "SET k v IFEQ ex PXAT 9", "RESTORE k 2 d REPLACE": "RESTORE k 5002 d REPLACE ABSTTL",
		"RESTORE k 0 d": "RESTORE k 0 d", "RESTORE k 2 d absttl": "RESTORE k 2 d absttl",
	} {
		args := bytes.Fields([]byte(sent))
		if got := bytes.Join(Absolute(strings.ToUpper(string(args[0])), args, 5000), []byte(" ")); string(got) != want {
			t.Errorf("%s: %s, want %s", sent, got, want)
		}
	}
}

func TestTransfer(t *testing.T) {
	mark := strings.Repeat("ab", idSize/2)
	for sent, want := range map[string]string{ // "": it fails
		"\n\n$4\r\ndata*1": "data", "\n$EOF:" + mark + "\r\ndata." + mark: "data." + mark,
		"$5\r\ndata": "", "$EOF:" + mark + "\r\ndata." + mark[1:]: "", "-ERR no\r\n": "",
	} {
		var got strings.Builder
		err := transfer(&got, respreply.NewReader(iotest.OneByteReader(strings.NewReader(sent))))
		if (err != nil) != (want == "") || err == nil && got.String() != want {
			t.Errorf("%q: %q, %v", sent, got.String(), err)
		}
	}
}

// The source keeps the highest offset that it was sent, starting from 0, and FAILOVER compares that with its own.
func TestAcknowledgedIsNeverTheSourcesOffset(t *testing.T) {
	for _, c := range []struct{ start, committed, want int64 }{{0, 0, 1}, {0, 14, 13}, {1, 0, 0}, {1, 1, 0}, {500, 0, 0}, {500, 500, 499}} {
		if got := acknowledged(c.start, c.committed); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}
