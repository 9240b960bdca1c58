package bulk

import (
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// In a sharded cluster the importer routes the keys, and names the slots that it expects each shard to own. An import
// begins only on a shard that has no move, and an importing shard begins no move (package moves). Both are decided under
// the engine's lock, so the shard's slots are fixed until the import ends.

const (
	errImportSharded command.Error = "ERR the cluster is sharded, and this importer does not support sharded clusters; use a newer redoubt import"
	errImportMoving  command.Error = "RESHARDING slots are moving to or from this shard"
	errImportUnready command.Error = "TRYAGAIN the shard does not serve its slots yet"
)

// importOptions are the arguments [mode] [SLOTS <ranges>].
type importOptions struct {
	mode  string
	slots slot.Set // all, unless given
	given bool
}

func parseImportOptions(x *command.Ctx, modes ...string) (o importOptions, err error) {
	args := x.Args[2:]
	if i := slices.IndexFunc(modes, func(m string) bool { return len(args) > 0 && command.EqualFold(args[0], m) }); i >= 0 {
		o.mode, args = modes[i], args[1:]
	}
	switch o.given = len(args) > 0; {
	case !o.given:
		o.slots = slot.All()
	case len(args) != 2 || !command.EqualFold(args[0], "SLOTS"):
		return o, command.ErrSyntax
	default:
		if o.slots, err = slot.ParseSet(string(args[1])); err != nil {
			return o, command.Error("ERR SLOTS takes ranges of slots, such as 0-99,200")
		}
	}
	return o, nil
}

// checkSlots requires that this is the primary of the shard that owns exactly the expected slots.
func (im *Importer) checkSlots(x *command.Ctx, o importOptions) error {
	if err := im.env.RequirePrimary(); err != nil {
		return err
	}
	switch st := x.KS.Ownership(); {
	case st == nil && o.slots != slot.All():
		return errImportUnready
	case st == nil || st.Owned() == o.slots:
		return nil
	case !o.given:
		return errImportSharded
	}
	return errImportMoving
}

// checkKeys refuses keys of other shards, which no client could reach here.
func (im *Importer) checkKeys(x *command.Ctx, cmd *command.Command, args [][]byte) error {
	st := x.KS.Ownership()
	if st == nil {
		return nil
	}
	if st.Comparing {
		return errImportUnready
	}
	for _, k := range im.env.KeysOf(cmd, args) {
		if owner, known := st.Map().Owner(slot.Of(args[k.Index])); !known || owner != st.Shard() {
			return fmt.Errorf("ERR key %.100q does not belong to shard %d", args[k.Index], st.Shard())
		}
	}
	return nil
}

// importReads are the commands of IMPORT READ.
var importReads = []string{"dump", "pexpiretime", "lindex", "sort_ro"}

// read reads a key as the source's next command would see it: an expired key exists until the source deletes it.
// It is flagged as a write so that only a primary with a valid lease answers.
func (im *Importer) read(x *command.Ctx, c Client) error {
	args := x.Args[3:]
	db, ok := resp.ParseInt(x.Args[2])
	cmd, err := im.env.Table.Lookup(args)
	switch {
	case !im.env.Importing():
		return command.ErrNoImport
	case !ok || db < 0 || db >= int64(x.KS.NumDBs()):
		return command.ErrDBRange
	case err != nil || !slices.Contains(importReads, cmd.FullName()):
		return command.Error("ERR IMPORT READ takes DUMP, PEXPIRETIME, LINDEX or SORT_RO, with their arguments")
	}
	if err := c.Permit(cmd, args); err != nil {
		return err
	}
	if err := im.checkKeys(x, cmd, args); err != nil {
		return err
	}
	imported{int(db), cmd, args}.run(x, c, x.Out)
	return nil
}
