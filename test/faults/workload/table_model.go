package workload

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/anishathalye/porcupine"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/wal"
)

// tableModel judges requests by what the command table makes of them on a small
// keyspace that nobody else uses. Its states are *contents, its inputs *request, its
// outputs answers; the output of an operation of unknown outcome is nil. The requests
// must leave nothing to chance or to the clock.
var tableModel = withoutIdle(porcupine.Model{
	Init: func() any { return newContents() },
	Step: func(state, input, output any) (bool, any) {
		next, is := state.(*contents).after(input.(*request))
		return output == nil || output == is, next
	},
	DescribeOperation: func(input, output any) string { return fmt.Sprint(input.(*request).commands, " -> ", output) },
})

var table = command.NewTable(command.Data())

// request is one command, or several in one transaction. It is one operation's: what
// became of it in a state is remembered by its address.
type request struct{ commands [][]any }

// row is the table's row of a command with its arguments as they are sent.
func row(sent []any) (*command.Command, [][]byte) {
	args := make([][]byte, len(sent))
	for i, a := range sent {
		args[i] = fmt.Append(nil, a)
	}
	cmd, err := table.Lookup(args)
	if err != nil {
		panic(fmt.Sprintf("%v: %v", sent, err)) // a mistake in a workload
	}
	return cmd, args
}

// answer is a reply as JSON, which tells numbers from strings and is quick to compare.
type answer string

// answer is what a client was answered: nil, int64, string or []any of these.
func (r *request) answer(reply any) answer {
	if pairs, ok := reply.([]any); ok && r.commands[0][0] == "HGETALL" {
		reply = sortedPairs(pairs)
	}
	text, err := json.Marshal(reply)
	if err != nil {
		panic(err) // of those types everything can be written
	}
	return answer(text)
}

// sortedPairs puts fields with their values, which may come in any order, into one.
func sortedPairs(list []any) []string {
	pairs := []string{}
	for pair := range slices.Chunk(list, 2) {
		pairs = append(pairs, fmt.Sprintf("%q", pair))
	}
	slices.Sort(pairs)
	return pairs
}

// contents is all data of a keyspace at one moment. Within one search the same data is
// the same *contents.
type contents struct {
	server  *tableServer
	data    *keyspace.DB
	outcome map[*request]outcome // found so far
}

type outcome struct {
	next   *contents
	answer answer
}

// tableServer executes requests for one search.
type tableServer struct {
	ctx   command.Ctx
	now   *contents // what is in its database
	known map[keyspace.Digest]*contents
}

// newContents is the state of a new server.
func newContents() *contents {
	s := &tableServer{known: map[keyspace.Digest]*contents{}}
	s.ctx = command.Ctx{KS: keyspace.New(keyspace.Config{Databases: 1}), Out: &resp.Writer{}, Unit: &wal.Unit{}}
	return s.save()
}

// after is what c becomes by a request, and the answer to it.
func (c *contents) after(r *request) (*contents, answer) {
	o, known := c.outcome[r]
	if !known {
		o = c.server.execute(c, r)
		c.outcome[r] = o
	}
	return o.next, o.answer
}

func (s *tableServer) execute(c *contents, r *request) outcome {
	s.ctx.KS.Reclaim() // replies and effects are copies
	if s.now != c {
		s.load(c)
	}
	s.ctx.Unit.Reset()
	replies := make([]any, len(r.commands))
	for i, sent := range r.commands {
		s.ctx.Cmd, s.ctx.Args = row(sent)
		s.ctx.Out.B = s.ctx.Out.B[:0]
		s.ctx.Cmd.Handler(&s.ctx)
		replies[i] = parseReply(s.ctx.Out.B)
	}
	o := outcome{next: c, answer: r.answer(replies)}
	if len(replies) == 1 {
		o.answer = r.answer(replies[0])
	}
	if !s.ctx.Unit.Empty() {
		o.next = s.save()
	}
	return o
}

// parseReply is a reply as clients have it.
func parseReply(reply []byte) any {
	v, err := commandtest.Parse(reply)
	if err != nil {
		panic(err) // a mistake in the handler
	}
	return plain(v)
}

func plain(v commandtest.Value) any {
	switch {
	case v.Null:
		return nil
	case v.Type == ':':
		n, _ := strconv.ParseInt(v.Text, 10, 64)
		return n
	case v.Type == '*':
		list := make([]any, len(v.Elems))
		for i, e := range v.Elems {
			list[i] = plain(e)
		}
		return list
	case v.Type == '-':
		return map[string]string{"error": v.Text} // nobody is answered this: it is an unknown outcome
	}
	return v.Text
}

// save returns what the database holds.
func (s *tableServer) save() *contents {
	digest := s.ctx.KS.Digest()
	c := s.known[digest]
	if c == nil {
		c = &contents{server: s, data: s.ctx.KS.NewDB(), outcome: map[*request]outcome{}}
		copyKeys(c.data, s.ctx.KS.DB(0))
		s.known[digest] = c
	}
	s.now = c
	return c
}

// load makes the database hold c.
func (s *tableServer) load(c *contents) {
	s.ctx.KS.DB(0).Flush()
	copyKeys(s.ctx.KS.DB(0), c.data)
	s.now = c
}

func copyKeys(to, from *keyspace.DB) {
	from.Each(func(key []byte, _ keyspace.Ref) bool { return from.CopyTo(to, key, key) })
}
