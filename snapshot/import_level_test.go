package snapshot

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal/level"
)

// Older versions would drop idempotent producers without a word, so they must refuse such a snapshot.
func TestImportedStreamsSetTheLevel(t *testing.T) {
	t.Parallel()
	server := testenv.Redis8.Start(t, "--dbfilename", "data.rdb")
	c := commandtest.Dial(t, server.Addr)
	for request, want := range map[string]int{"XADD s * f v": level.First, "XADD s IDMP p i * f v": level.StreamDelivery} {
		c.Do("FLUSHALL")
		c.Do(strings.Fields(request)...)
		c.Do("SAVE")
		in, err := newWorld(t).importFiles(filepath.Join(server.Dir(), "data.rdb"))
		if err != nil {
			t.Fatal(err)
		}
		if in.Level() != want {
			t.Errorf("%s: level %d, want %d", request, in.Level(), want)
		}
	}
}
