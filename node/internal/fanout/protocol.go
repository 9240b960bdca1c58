package fanout

import (
	"context"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node/internal/search"
	"github.com/redoubtdb/redoubt/node/internal/search/aggregate"
	"github.com/redoubtdb/redoubt/node/keyspace"
)

// Op is what a Request asks for. Nodes of different versions exchange these numbers.
type Op uint8

const (
	// Search responds with a Header, then with Total and Rows.
	Search Op = iota + 1
	// Aggregate responds with a Header, then with Documents.
	Aggregate
	// Info responds with a Header, then with Info.
	Info
	// Definitions responds with a Header that has Names, All and Level. It is for the owner of the definitions.
	Definitions
	// Define runs a command that changes the definitions. It is for their owner too.
	Define
	// Refresh has a shard update its copy of the definitions.
	Refresh
	// DeleteDocuments deletes the keys of an index if the shard has the request's Definition, and responds with a Header.
	DeleteDocuments
	// Cursor runs FT.CURSOR on any node, and responds with a Reply if the cursor is there.
	Cursor
	// Revert has the owner of the definitions undo an FT.ALTER. The request's Definition is that of a shard where it has failed.
	Revert
)

// Request is one client's command as a shard receives it.
type Request struct {
	Op    Op
	Args  []string // with the command's name
	Index string   // a name or an alias
	Proto int      // of a Reply

	// The coordinator has checked that the user may run the command. Rules are those of that node, since users may
	// differ between nodes. They are empty for an unrestricted user.
	User, Rules            string
	ClientName, ClientAddr string

	// Repeated: an earlier attempt has failed, and may have taken effect.
	Repeated   bool
	Definition *keyspace.IndexDefinition
}

// Header says what a response covers. All of that is committed, and was current after the request had arrived.
type Header struct {
	Slots      Slots
	Definition *keyspace.IndexDefinition // of Request.Index; nil: there is none
	Names      []string                  // of all indexes
	All        [][]byte                  // see command.AllIndexesEffect
	Level      int                       // the shard's format level; 0 from earlier versions
}

// Slots is a set of slots that can be sent.
type Slots struct{ slot.Set }

// GobEncode implements gob.GobEncoder.
func (s Slots) GobEncode() ([]byte, error) { return s.MarshalText() }

// GobDecode implements gob.GobDecoder.
func (s *Slots) GobDecode(text []byte) error { return s.UnmarshalText(text) }

// Part is one message of a response.
type Part struct {
	Header    *Header
	Total     int
	Rows      []search.Row
	Documents []Document
	Info      *search.Info
	Reply     []byte
}

// A Handler responds to a request. send does not keep it from returning once ctx has ended. Its error is Unavailable,
// or else the reply for the client.
type Handler func(ctx context.Context, req *Request, send func(*Part) error) error

// Unavailable is the error of a request that may succeed if it is repeated.
type Unavailable string

func (u Unavailable) Error() string { return string(u) }

func unavailablef(format string, a ...any) error { return Unavailable(fmt.Sprintf(format, a...)) }

func isUnavailable(err error) bool { return errors.As(err, new(Unavailable)) }

// Document is an aggregate.Document as it is sent. A shard reads only numbers and strings from its documents.
type Document struct {
	Values []value
	All    []search.Field
}

type value struct {
	Kind   aggregate.Kind
	Number float64
	Text   string
}

// Pack returns the form in which a document is sent, and about its size.
func Pack(d aggregate.Document) (packed Document, size int) {
	const overhead = 16
	packed.Values = make([]value, len(d.Values))
	for i, v := range d.Values {
		p := &packed.Values[i]
		if p.Kind = v.Kind(); p.Kind == aggregate.KindNumber {
			p.Number, _ = v.Float()
		} else {
			p.Text = v.Text()
		}
		size += overhead + len(p.Text)
	}
	for _, f := range d.All {
		packed.All = append(packed.All, search.Field{Name: f.Name, Value: f.Value.Text()})
		size += overhead + len(f.Name) + len(f.Value.Text())
	}
	return packed, size + overhead
}

func (d *Document) unpack() (unpacked aggregate.Document) {
	unpacked.Values = make([]aggregate.Value, len(d.Values))
	for i, v := range d.Values {
		switch v.Kind {
		case aggregate.KindNumber:
			unpacked.Values[i] = aggregate.Number(v.Number)
		case aggregate.KindString:
			unpacked.Values[i] = aggregate.String(v.Text)
		}
	}
	for _, f := range d.All {
		unpacked.All = append(unpacked.All, aggregate.Field{Name: f.Name, Value: aggregate.String(f.Value)})
	}
	return unpacked
}

// PartSize is the size at which a handler sends the rows or documents that it has collected.
const PartSize = 64 << 10
