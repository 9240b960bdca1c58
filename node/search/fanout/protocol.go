package fanout

import (
	"context"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/search/aggregate"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node/search"
	"github.com/redoubtdb/redoubt/node/search/index"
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
	// Definitions responds with a Header that has Names and All. It is for the owner of the definitions.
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
	// Statistics responds with a Header, then with the shard's Statistics for the query in Args.
	Statistics
	// Hybrid responds with a Header, then with Documents.
	Hybrid
	// Tags responds with a Header, then with Tags.
	Tags
	// CheckCreate responds with a Header, unless the shard's keys rule out the FT.CREATE in Args.
	CheckCreate
)

// ErrUnknownOp is the response to an Op of a later version. Nodes recognize it by its text.
const ErrUnknownOp command.Error = "ERR a node does not know this search request; finish upgrading the cluster"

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

	Command    string            // its full name in lower case
	Statistics *index.Statistics // of all shards; nil: each shard ranks by its own
	MayOmit    bool              // always set for documents; without it, a shard of 880de4ed sends those that are only counted
	Valkey     bool              // see search.Request.FollowValkey
}

// Header says what a response covers. All of that is committed, and was current after the request had arrived.
type Header struct {
	Slots      Slots
	Definition *keyspace.IndexDefinition // of Request.Index; nil: there is none
	Names      []string                  // of all indexes
	All        [][]byte                  // see command.AllIndexesEffect
	Level      int                       // the shard's format level, which a coordinator of release 880de4ed checks
}

// Slots is a set of slots that can be sent.
type Slots struct{ slot.Set }

// GobEncode implements gob.GobEncoder.
func (s Slots) GobEncode() ([]byte, error) { return s.MarshalText() }

// GobDecode implements gob.GobDecoder.
func (s *Slots) GobDecode(text []byte) error { return s.UnmarshalText(text) }

// Part is one message of a response.
type Part struct {
	Header     *Header
	Total      int
	Rows       []search.Row
	Documents  []Document
	Info       *search.Info
	Reply      []byte
	TiesByKey  bool // of Rows
	Statistics *index.Statistics
	Tags       []string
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
	Values  []value
	All     []search.Field
	Omitted int
}

type value struct {
	Kind   aggregate.Kind
	Number float64
	Text   string
	Inner  *value // what steps compute with, if Text is only shown
}

func packValue(v aggregate.Value) value {
	p := value{Kind: v.Kind()}
	if p.Kind == aggregate.KindNumber {
		p.Number, _ = v.Float()
	} else {
		p.Text = v.Text()
	}
	if shown, ok := v.Shown(); ok {
		return value{Kind: aggregate.KindString, Text: shown, Inner: new(p)}
	}
	return p
}

func (v *value) unpack() aggregate.Value {
	switch {
	case v.Inner != nil:
		return v.Inner.unpack().ShownAs(v.Text)
	case v.Kind == aggregate.KindNumber:
		return aggregate.Number(v.Number)
	case v.Kind == aggregate.KindString:
		return aggregate.String(v.Text)
	}
	return aggregate.Value{}
}

// Pack returns the form in which a document is sent, and about its size.
func Pack(d aggregate.Document) (packed Document, size int) {
	const overhead = 16
	packed.Values, packed.Omitted = make([]value, len(d.Values)), d.Omitted
	for i, v := range d.Values {
		packed.Values[i] = packValue(v)
		size += overhead + len(packed.Values[i].Text)
	}
	for _, f := range d.All {
		packed.All = append(packed.All, search.Field{Name: f.Name, Value: f.Value.Text()})
		size += overhead + len(f.Name) + len(f.Value.Text())
	}
	return packed, size + overhead
}

func (d *Document) unpack() (unpacked aggregate.Document) {
	unpacked.Values, unpacked.Omitted = make([]aggregate.Value, len(d.Values)), d.Omitted
	for i, v := range d.Values {
		unpacked.Values[i] = v.unpack()
	}
	for _, f := range d.All {
		unpacked.All = append(unpacked.All, aggregate.Field{Name: f.Name, Value: aggregate.String(f.Value)})
	}
	return unpacked
}

// PartSize is the size at which a handler sends the rows or documents that it has collected.
const PartSize = 64 << 10
