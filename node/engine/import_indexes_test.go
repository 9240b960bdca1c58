package engine_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
)

// storedCatalog has the indexes "own" and "theirs". Logs and snapshots hold this form.
const storedCatalog = ` 0 "own" 0 "" 0 3 "SCHEMA" "t" "TAG" 0 "theirs" 0 "" 1 3 "alias" "SCHEMA" "t" "TAG"`

func applyCatalog(t *testing.T, c *engine.Session, catalog, want string) {
	t.Helper()
	if got, err := c.Do(t.Context(), "IMPORT", "APPLY", "s", "1", "2", "INDEXES", catalog); err != nil || !strings.Contains(string(got), want) {
		t.Errorf("%s: %q, %v, want %s", catalog, got, err, want)
	}
}

func TestNextPrimaryKnowsWhichIndexesWereImported(t *testing.T) {
	e, log, c := primary()
	expect(t, c, "FT.CREATE own SCHEMA n NUMERIC", "+OK", "FT.ALIASADD mine own", "+OK", "IMPORT BEGIN", "*0")
	applyCatalog(t, c, storedCatalog, "+OK")
	replica, loaded, file := engine.New(engine.Config{}), keyspace.New(keyspace.Config{}), new(bytes.Buffer)
	_, saveErr := rdb.Save(file, e.Keyspace(), rdb.SaveOptions{})
	_, loadErr := rdb.Load(file, loaded, rdb.LoadOptions{Size: -1})
	if err := errors.Join(log.Follow(replica), saveErr, loadErr); err != nil {
		t.Fatal(err)
	}
	for _, next := range []*engine.Engine{replica, engine.New(engine.Config{Keyspace: loaded})} {
		enginetest.Lead(next)
		c, indexes := client(next), next.Keyspace().Indexes()
		expect(t, c, "IMPORT RESUME", "*2 $1 s $1 1", "FT._LIST", "*2 $3 own $6 theirs")
		if !strings.Contains(do(t, c, "IMPORT STATUS INDEXES"), storedCatalog) || indexes.Resolve("alias") == nil || indexes.Get("own").Args[1] != "n" {
			t.Errorf("state %q, aliases %q", next.Keyspace().Import(), indexes.Aliases())
		}
		expect(t, c, "IMPORT RESUME REPLACE", "*0", "FT._LIST", "*1 $3 own")
		if got := strings.Join(indexes.Aliases(), " "); got != "mine" {
			t.Errorf("aliases: %s", got)
		}
	}
}

func TestRefusedCatalogChangesNothing(t *testing.T) {
	_, _, c := importer(t)
	applyCatalog(t, c, storedCatalog[:40], "malformed")
	expect(t, c, "ACL SETUSER careful on nopass ~* +@all -ft.create", "+OK", "AUTH careful x", "+OK", "IMPORT RESUME", "*0")
	applyCatalog(t, c, storedCatalog, "NOPERM")
	expect(t, c, "IMPORT RESUME", "*0", "FT._LIST", "*0")
}
