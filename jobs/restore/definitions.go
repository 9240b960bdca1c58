package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/snapshot"
)

// A flush drops search indexes with the keys, so a restore of all keys creates the missing ones. It replaces and
// drops no definition, and loads no library: applications may depend on the present ones. The plan names them.

// definitionChanges is how index definitions and libraries differ between the restore point and the plan's position.
type definitionChanges struct {
	owner     *snapshot.CutShard // of the definitions, at the plan's position
	missing   [][]string         // the commands that create indexes, and then aliases
	redefined []string           // indexes and aliases
	libraries []string           // changed or deleted

	failed []*keyspace.IndexDefinition // at maxmemory, on any shard at the restore point
}

func (d *definitionChanges) collectFailed(then *keyspace.Indexes) {
	for _, was := range then.All() {
		if was.Build.State == keyspace.IndexFailed {
			d.failed = append(d.failed, was)
		}
	}
}

// skipFailed keeps indexes and fields that did not fit from being created, because they would take the memory that
// the keys need. It returns the names of such indexes.
func (d *definitionChanges) skipFailed() (skipped []string) {
	for _, was := range d.failed {
		create := []string{"FT.CREATE", was.Name}
		switch at := slices.IndexFunc(d.missing, func(c []string) bool { return slices.Equal(c, slices.Concat(create, was.Args)) }); {
		case at < 0:
		case was.Build.MustRevert():
			d.missing[at] = slices.Concat(create, was.AcceptedArgs())
		default:
			skipped = append(skipped, was.Name)
			d.missing = slices.DeleteFunc(d.missing, func(c []string) bool { return c[1] == was.Name || c[0] == "FT.ALIASADD" && c[2] == was.Name })
		}
	}
	return skipped
}

func (d *definitionChanges) compareIndexes(then, now *keyspace.Indexes) {
	for _, was := range then.All() {
		if is := now.Resolve(was.Name); is == nil {
			d.missing = append(d.missing, append([]string{"FT.CREATE", was.Name}, was.Args...))
		} else if !slices.Equal(is.Args, was.Args) {
			d.redefined = append(d.redefined, was.Name)
		}
	}
	for _, alias := range then.Aliases() {
		was, _ := then.Alias(alias)
		_, targetIsAlias := now.Alias(was)
		if is := now.Resolve(alias); is == nil && !targetIsAlias {
			d.missing = append(d.missing, []string{"FT.ALIASADD", alias, was})
		} else if is == nil || is.Name != was {
			d.redefined = append(d.redefined, alias)
		}
	}
}

func (d *definitionChanges) compareLibraries(then, now *keyspace.Keyspace) {
	for name, was := range then.Libraries().All() {
		if is, _ := now.Libraries().Get(name); is != was && !slices.Contains(d.libraries, name) {
			d.libraries = append(d.libraries, name)
		}
	}
}

// summarize reduces the changes to what a request covers, and describes them.
func (d *definitionChanges) summarize(s *Summary) {
	note := func(names []string, format string) {
		if len(names) > 0 {
			s.Notes = append(s.Notes, fmt.Sprintf(format, names))
		}
	}
	failed := d.skipFailed()
	var missing []string
	for _, create := range d.missing {
		missing = append(missing, create[1])
	}
	switch sel := newSelection(s.Basis.Request); {
	case !sel.hasDB(0):
		d.missing, d.redefined = nil, nil
	case len(sel.patterns) > 0:
		d.missing = nil
		note(missing, "the search indexes or aliases %q are missing. Only a restore without --match creates them.")
	default:
		s.Indexes = missing
		note(failed, "the search indexes %q had failed at maxmemory, and are not created.")
	}
	note(d.redefined, "the search indexes or aliases %q have been redefined since, and stay as they are.")
	note(d.libraries, "the function libraries %q have been changed or deleted since, and are not restored.")
}

// compareDefinitions adds the changes between a part and those of its origins that may differ from it.
func (p *Plan) compareDefinitions(ctx context.Context, pt *part, progress Progress) error {
	if len(pt.redefined) == 0 {
		return nil
	}
	load := func(at *snapshot.CutShard) (*keyspace.Keyspace, error) {
		var ks *keyspace.Keyspace
		err := p.readPast(ctx, at, func(log shardLog) (err error) {
			ks, err = log.loadDefinitions(ctx, at.CutPoint, progress)
			return err
		})
		return ks, err
	}
	now, err := load(pt.now)
	if err != nil {
		return err
	}
	defer now.Close()
	for _, o := range pt.redefined {
		then, err := load(o.then)
		if err != nil {
			return err
		}
		if o.slots.Has(command.IndexSlot) {
			p.definitions.owner = pt.now
			p.definitions.compareIndexes(then.Indexes(), now.Indexes())
		}
		p.definitions.collectFailed(then.Indexes())
		p.definitions.compareLibraries(then, now)
		then.Close()
	}
	return nil
}
