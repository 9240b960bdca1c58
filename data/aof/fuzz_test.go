package aof

import (
	"errors"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
)

// A file is read or refused by one of the errors that are documented; memory is set aside
// only for bytes that arrive.
func FuzzLoad(f *testing.F) {
	f.Add(text("SELECT 1", "SET a 1", "MULTI", "INCR a", "EXEC"), true)
	f.Add("#TS:1700000000\r\n"+text("XADD s MAXLEN = 3 LIMIT 5 1-1 f v"), false)
	f.Add("*2\r\n$3\r\nGET\r\n$536870912\r\n", true)
	f.Add(gzipped(smallRDB+text("INCR a")), true)
	table := command.NewTable(command.Data(), command.LibraryEffects())
	f.Fuzz(func(t *testing.T, content string, last bool) {
		ks := keyspace.New(keyspace.Config{})
		info, err := Load(strings.NewReader(content), ks, LoadOptions{Size: int64(len(content)), Last: last, Table: table})
		switch {
		case err == nil:
			if info.Cut > int64(len(content)) && !strings.HasPrefix(content, gzipMagic) || info.Cut > 0 && !last {
				t.Errorf("%+v of %d bytes", info, len(content))
			}
		case !errors.Is(err, ErrCorrupt) && !errors.Is(err, ErrUnsupported) && !isRDB(err):
			t.Errorf("%v", err)
		}
	})
}

func isRDB(err error) bool {
	for _, known := range []error{rdb.ErrCorrupt, rdb.ErrNewerVersion, rdb.ErrUnsupported, rdb.ErrTooLarge, rdb.ErrDuplicate} {
		if errors.Is(err, known) {
			return true
		}
	}
	return false
}

func FuzzManifest(f *testing.F) {
	f.Add("file a.1.base.rdb seq 1 type b\nfile \"a b.aof\" seq 1 type i startoffset 17\n")
	f.Fuzz(func(t *testing.T, content string) {
		members, err := parseManifest([]byte(content))
		if err == nil && len(members) == 0 || err != nil && !errors.Is(err, ErrCorrupt) {
			t.Errorf("%v, %v", members, err)
		}
	})
}
