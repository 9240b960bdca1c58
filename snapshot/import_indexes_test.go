package snapshot

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/test/searchdata"
	"github.com/redoubtdb/redoubt/wal/level"
)

func TestImportBringsIndexDefinitions(t *testing.T) {
	t.Parallel()
	const library = "\xf5\x0f#!lua name=lib\n"
	file := func(records string, commands ...string) string {
		text, path := searchdata.File(records), filepath.Join(t.TempDir(), "data.aof")
		for _, c := range commands {
			text += fmt.Sprintf("*%d\r\n", len(strings.Fields(c)))
			for word := range strings.FieldsSeq(c) {
				text += fmt.Sprintf("$%d\r\n%s\r\n", len(word), word)
			}
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	good := file(searchdata.RediSearch("kept", "dropped")+library, "HSET a n 1", "FT._DROPINDEXIFX dropped _FORCEKEEPDOCS",
		"FT._ALIASADDIFNX alias kept", "FT._CREATEIFNX filtered FILTER 1 SCHEMA t TEXT", "FT._CREATEIFNX brief TEMPORARY 1 SCHEMA t TEXT")
	losesKey := file(searchdata.RediSearch("abandoned")+strings.Replace(library, "lib", "old", 1), "FT.SUGADD key word 1")
	for shards, files := range map[int][]string{1: {good}, 3: {good, file(searchdata.RediSearch("kept") + library)}} {
		w := newWorld(t)
		for says, o := range map[string]ImportOptions{
			`"brief" (TEMPORARY is not supported). Use --skip-unsupported-indexes`: {Files: files},
			`Use --skip-unsupported to`: {Files: []string{losesKey}, SkipUnsupportedIndexes: true},
		} {
			o.Name, o.Shards = "seed", shards
			if _, err := w.repo.Import(w.ctx, o); err == nil || !strings.Contains(err.Error(), says) {
				t.Fatalf("%v, want %s", err, says)
			}
		}
		in, err := w.repo.Import(w.ctx, ImportOptions{Name: "seed", Shards: shards, Files: files, SkipUnsupportedIndexes: true})
		if err != nil || in.Level() != level.IndexOptions || len(in.Notes) != 1 || !strings.Contains(in.Notes[0], `"brief"`) {
			t.Fatalf("%+v, %v", in, err)
		}
		for shard := range shards {
			ks := keyspace.New(keyspace.Config{})
			w.change(rdbKey("seed", shard), func(b []byte) []byte {
				_, err = rdb.Load(strings.NewReader(string(b)), ks, rdb.LoadOptions{Size: -1})
				return b
			})
			if _, ok := ks.Libraries().Get("lib"); err != nil || !ok || ks.Libraries().Len() != 1 || ks.Indexes().Len() != 2 || ks.Indexes().Resolve("alias") == nil {
				t.Errorf("shard %d of %d: %d libraries, indexes %v, %v", shard, shards, ks.Libraries().Len(), ks.Indexes().All(), err)
			}
		}
	}
}
