package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/slot"
)

// downloadSnapshot copies the objects of a snapshot into a new directory.
func (w *world) downloadSnapshot(name string) string {
	w.t.Helper()
	dir := w.t.TempDir()
	for _, key := range w.keys(prefix + name + "/") {
		b, err := w.repo.store.Get(w.ctx, key)
		if err != nil {
			w.t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, path.Base(key)), b, 0o600); err != nil {
			w.t.Fatal(err)
		}
	}
	return dir
}

func TestImportComparesFilesWithTheirManifest(t *testing.T) {
	t.Parallel()
	source := newMoveWorld(t, 0)
	source.cut("all", 7, 5)
	dir := source.downloadSnapshot("all")
	first, second := filepath.Join(dir, "0000.rdb"), filepath.Join(dir, "0001.rdb")

	w := newWorld(t)
	if _, err := w.importFiles(first); !errors.Is(err, ErrIncompleteSet) || !strings.Contains(err.Error(), second) {
		t.Fatalf("one of two files: %v", err)
	}
	if left := w.keys(prefix); len(left) > 0 {
		t.Errorf("the refused import has stored %q", left)
	}
	if in, err := w.importFiles(second, first); err != nil || in.Manifest.Shards[0].Keys != 2 {
		t.Errorf("both files: %+v, %v", in, err)
	}
	w = newWorld(t)
	in, err := w.repo.Import(w.ctx, ImportOptions{Slots: "0-16383", Files: []string{first}, AllowIncomplete: true})
	if err != nil || in.Manifest.Shards[0].Keys != 1 {
		t.Errorf("one file, with the override: %+v, %v", in, err)
	}
}

func TestCheckSet(t *testing.T) {
	t.Parallel()
	w := newMoveWorld(t, 0)
	cut, err := w.cut("all", 7, 5).encode()
	if err != nil {
		t.Fatal(err)
	}
	outage := errors.New("outage")
	read := func(manifest string) ([]byte, error) {
		if manifest == "s3://away/manifest.json" {
			return nil, outage
		}
		return map[string][]byte{"s3://b/manifest.json": cut, "s3://damaged/manifest.json": cut[:40]}[manifest], nil
	}
	for files, want := range map[string]struct {
		listed bool
		err    error
	}{
		"s3://b/0000.rdb s3://b/0001.rdb.gz":              {listed: true},
		"s3://b/0001.rdb":                                 {err: ErrIncompleteSet},
		"s3://b/0000.rdb s3://b/0000.rdb":                 {err: ErrIncompleteSet},
		"s3://b/0000.rdb s3://other/0001.rdb":             {err: ErrIncompleteSet},
		"s3://b/0000.rdb s3://b/0001.rdb s3://b/0002.rdb": {},
		"s3://b/0000.rdb s3://b/0001.rdb s3://b/dump.rdb": {},
		"s3://damaged/0000.rdb":                           {},
		"s3://lost/0000.rdb":                              {},
		"s3://away/dump.rdb":                              {},
		"s3://away/0000.rdb":                              {err: outage},
	} {
		if listed, err := CheckSet(strings.Fields(files), read); listed != want.listed || !errors.Is(err, want.err) {
			t.Errorf("%s: got %v, %v, want %+v", files, listed, err, want)
		}
	}
}

func TestImportNoticesEmptySlots(t *testing.T) {
	t.Parallel()
	const (
		unmarked = ""
		redis    = "\xf4\x01\x01\x00"
		valkey   = "\xfa\x09slot-info\x051,1,0"
		ours     = "\xfa\x10redoubt-position\x01p\xfa\x05ctime\x011"
	)
	for name, c := range map[string]struct {
		mark    string
		format  string
		keys    int
		files   [][]int // the shards, of three, whose keys each file has
		allow   bool
		refused string
	}{
		"all of a Redis cluster":       {mark: redis, keys: 4000, files: [][]int{{0}, {1}, {2}}},
		"two of a Redis cluster":       {mark: redis, keys: 4000, files: [][]int{{0}, {2}}, refused: "slots 54"},
		"one of a Redis cluster":       {mark: redis, keys: 7000, files: [][]int{{0}}, refused: "-16383"},
		"one of a Valkey cluster":      {mark: valkey, keys: 7000, files: [][]int{{2}}, refused: "slots 0-"},
		"two of an older cluster":      {mark: unmarked, keys: 4000, files: [][]int{{0}, {1}}, refused: "-16383"},
		"two of ours without manifest": {mark: ours, keys: 900, files: [][]int{{0}, {1}}, refused: "-16383"},
		"all of ours without manifest": {mark: ours, keys: 900, files: [][]int{{0}, {1}, {2}}},
		"a few keys of ours":           {mark: ours, keys: 30, files: [][]int{{0}}},
		"the override":                 {mark: redis, keys: 4000, files: [][]int{{0}, {2}}, allow: true},
		"too few keys":                 {mark: redis, keys: 900, files: [][]int{{0}, {2}}},
		"hash tags":                    {mark: redis, format: "{%d}", keys: 4000, files: [][]int{{0}, {2}}},
		"no cluster":                   {mark: unmarked, keys: 4000, files: [][]int{{0, 1}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := ImportOptions{Slots: "0-16383", AllowIncomplete: c.allow}
			for _, shards := range c.files {
				var owned slot.Set
				for _, shard := range shards {
					owned = owned.Union(slot.SetOf(slot.Split(3)[shard]))
				}
				var records strings.Builder
				for i := range c.keys {
					if key := fmt.Sprintf(cmp.Or(c.format, "key:%d"), i); owned.Has(slot.Of([]byte(key))) {
						records.WriteString(stringRecord(key))
					}
				}
				o.Files = append(o.Files, fileOf(t, c.mark+records.String(), ""))
			}

			w := newWorld(t)
			_, err := w.repo.Import(w.ctx, o)
			if c.refused == "" && err != nil {
				t.Errorf("refused: %v", err)
			}
			if c.refused != "" && (!errors.Is(err, ErrIncompleteSet) || !strings.Contains(err.Error(), c.refused)) {
				t.Errorf("want a refusal with %q, got %v", c.refused, err)
			}
		})
	}
}
