package command

import (
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// Prepared is what Command.Prepare has made of a request's large arguments.
type Prepared interface {
	// MemoryUsed estimates its bytes.
	MemoryUsed() int64
}

// Preparer does what takes long about a request and needs no data, before it is the request's turn. cfg is a
// copy of the keyspace's. It may return nil. The handler has the same outcome without it.
type Preparer func(args [][]byte, cfg keyspace.Config) Prepared

// FirstLarge is the first large argument of a request; nil: it has none. While that is shared, it carries what
// was prepared for the request (large.Attach).
func FirstLarge(args [][]byte) []byte {
	for _, a := range args {
		if len(a) >= large.From {
			return a
		}
	}
	return nil
}

// prepared takes what was prepared for the request; nil: nothing.
func (c *Ctx) prepared() any { return large.Detach(FirstLarge(c.Args)) }
