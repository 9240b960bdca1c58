package bulk

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/sourceindex"
)

// During an import, a shard's index definitions are those that it had before, plus those of the sources. The
// import's state has each of these catalogs alongside the positions. So REPLACE removes exactly what was imported,
// and the next importer resumes with the catalog of its position. The importer sends them to every shard.

// catalogPrefix begins the names of catalogs in keyspace.Import. An older primary lists them as sources
// without a valid position, so it resumes no such import.
const catalogPrefix = "indexes:"

// importState returns the positions and the catalogs, by source.
func importState(im keyspace.Import) (positions, catalogs map[string]string) {
	positions, catalogs = map[string]string{}, map[string]string{}
	for name, value := range im {
		if source, ok := strings.CutPrefix(name, catalogPrefix); ok {
			catalogs[source] = value
		} else {
			positions[name] = value
		}
	}
	return positions, catalogs
}

// importCatalogs are the stored catalogs, including sourceindex.Own. That one is stored with the first of a source.
func importCatalogs(ks *keyspace.Keyspace) map[string]string {
	_, catalogs := importState(ks.Import())
	if len(catalogs) == 0 {
		catalogs[sourceindex.Own] = sourceindex.Of(ks.Indexes()).String()
	}
	return catalogs
}

// isCatalog reports whether a command of IMPORT APPLY is INDEXES <catalog>.
func isCatalog(args [][]byte) bool { return len(args) == 2 && command.EqualFold(args[0], "INDEXES") }

// replaceCatalog replaces the catalog of a source, or changes nothing. The user must be allowed to run FT.CREATE.
func (im *Importer) replaceCatalog(x *command.Ctx, c Client, source string, catalog []byte) error {
	args := [][]byte{[]byte("FT.CREATE"), nil}
	create := im.env.Table.Find(args[0])
	if err := c.Permit(create, args); err != nil {
		return err
	}
	if source == sourceindex.Own {
		return command.ErrSyntax
	}
	catalogs := importCatalogs(x.KS)
	catalogs[source] = string(catalog)
	if err := defineImported(x, catalogs); err != nil {
		return err
	}
	for _, name := range []string{sourceindex.Own, source} {
		if was, ok := x.KS.Import()[catalogPrefix+name]; !ok || was != catalogs[name] {
			setImportEntry(x, []byte(catalogPrefix+name), []byte(catalogs[name]))
		}
	}
	return nil
}

// dropImportedIndexes leaves the definitions that the shard had before the import.
func dropImportedIndexes(x *command.Ctx) error {
	own, changed := x.KS.Import()[catalogPrefix+sourceindex.Own]
	if !changed {
		return nil
	}
	return defineImported(x, map[string]string{sourceindex.Own: own})
}

func defineImported(x *command.Ctx, catalogs map[string]string) error {
	all, _, err := sourceindex.Merge(catalogs)
	if err != nil {
		return fmt.Errorf("ERR %w", err)
	}
	if effect := command.AllIndexesEffect(all); !slices.EqualFunc(effect, command.AllIndexesEffect(x.KS.Indexes()), bytes.Equal) {
		x.ReplaceIndexes(effect)
	}
	return nil
}
