package exporter

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

// checkIndexes refuses a switch that would leave search indexes behind, because the stream does not carry them.
// If that is allowed, or an earlier switch may have promoted the target, it only notes them.
func (p *pair) checkIndexes(ctx context.Context) error {
	var missing []string
	err := p.onPrimary(ctx, p.shard, func(conn *wire.Conn) (err error) {
		missing, err = listIndexes(conn)
		return err
	})
	if err != nil {
		return err
	}
	if len(missing) == 0 {
		return nil
	}
	theirs, err := listIndexes(p.conn)
	if err != nil {
		return err
	}
	missing = slices.DeleteFunc(missing, func(name string) bool { return slices.Contains(theirs, name) })
	if len(missing) == 0 {
		return nil
	}

	names := strings.Join(missing, ", ")
	if !p.SkipIndexes && !p.decided {
		return fmt.Errorf("it lacks these search indexes, which an export does not copy: %s. "+
			"Create them there, or add --skip-indexes to switch without them", names)
	}
	p.notes = append(p.notes, "These search indexes were not exported: "+names+".")
	return nil
}

// listIndexes returns the sorted names of a server's indexes. A server without search has none.
func listIndexes(conn *wire.Conn) (names []string, _ error) {
	reply, err := conn.Do("FT._LIST")
	if wire.Refused(err) {
		return nil, nil
	}
	for _, name := range reply.List {
		names = append(names, name.String())
	}
	slices.Sort(names)
	return names, err
}
