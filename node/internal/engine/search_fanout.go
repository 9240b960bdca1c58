package engine

import (
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/data/search/schema"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/fanout"
	"github.com/redoubtdb/redoubt/node/internal/search"
	"github.com/redoubtdb/redoubt/node/internal/search/aggregate"
)

// On a cluster with several shards, this node coordinates the FT commands of its clients (package fanout). The client
// waits as it does for any long search, and the coordinator runs without the lock. search_shard.go has the other side.

// UseFanout lets FT commands reach the other shards. It is called before any client is served.
func (e *Engine) UseFanout(c *fanout.Coordinator) { e.fanout = c }

// spansShards reports whether another shard has slots, or is about to.
func (s *Session) spansShards() bool {
	e := s.e
	switch st := e.ks.Ownership(); {
	case e.fanout == nil:
		return false
	case st == nil:
		return s.peer.Cluster && e.Router.Served() != slot.All()
	default:
		return e.Router.Served() != slot.All() || len(st.Moves()) > 0
	}
}

// fansOut reports whether a command reads the primaries of all shards instead of this node's data.
func (s *Session) fansOut(cmd *command.Command) bool {
	return cmd.Categories&command.CatSearch != 0 && s.spansShards()
}

// searchHandler returns what runs an FT command for this session, given its handler for a single shard.
func (s *Session) searchHandler(alone searchHandler) searchHandler {
	switch {
	case s.shardWrite != nil:
		return func(x *command.Ctx, args []string) error { return s.shardWrite(x, args, alone) }
	case s.spansShards():
		return ftFanOut
	}
	return alone
}

// A fanoutTask is the part of an FT command that waits for other shards.
type fanoutTask func(j *searchJob, c *fanout.Command) error

func ftFanOut(x *command.Ctx, args []string) error {
	s, e := SessionOf(x), Of(x)
	if e.depth > 0 || s.client == nil {
		name := strings.ToUpper(strings.ReplaceAll(x.Cmd.FullName(), "|", " "))
		return schema.Replyf("ERR %s cannot run in a transaction or script on a cluster with several shards", name)
	}
	c := &fanout.Command{Coordinator: e.fanout, Patience: e.Router.HoldTimeout(), Request: fanout.Request{
		Args: append([]string{string(x.Args[0])}, args...), Proto: x.Out.Proto,
		User: s.UserName(), Rules: rulesOf(s.user()), ClientName: s.name, ClientAddr: s.peer.Addr,
	}}
	if len(args) > 0 {
		c.Request.Index = args[0]
	}
	task, timeout, err := planFanout(x, args)
	if err != nil {
		return err
	}
	e.runSearch(x, timeout, func(j *searchJob) error {
		if !j.Long() {
			return j.Err()
		}
		return task(j, c)
	})
	if x.Cmd.FullName() == "ft.cursor|read" { // as in ftCursorRead
		s.blocked.wait.Args[3] = []byte("0")
	}
	return nil
}

// planFanout parses a command, so that a malformed one is refused before any shard is asked.
func planFanout(x *command.Ctx, args []string) (_ fanoutTask, timeout time.Duration, _ error) {
	switch name := x.Cmd.FullName(); name {
	case "ft.search":
		request, err := search.ParseSearch(args)
		if err != nil {
			return nil, 0, err
		}
		return searchShards(request), request.Timeout, nil
	case "ft.aggregate":
		request, err := search.ParseAggregation(args)
		if err != nil {
			return nil, 0, err
		}
		return aggregateShards(request, cursorOwner(x)), request.Timeout, nil
	case "ft.cursor|read", "ft.cursor|del":
		request, err := parseCursor(args)
		return request.findOnAnyNode, 0, err
	case "ft.info":
		return describeShards, 0, nil
	case "ft._list":
		return listIndexes, 0, nil
	case "ft.dropindex":
		if len(args) == 2 && strings.EqualFold(args[1], "DD") {
			return dropWithDocuments, 0, nil
		}
	}
	return defineOnShards, 0, nil
}

func searchShards(request *search.Search) fanoutTask {
	return func(j *searchJob, c *fanout.Command) error {
		result, err := c.Search(j.Context(), request)
		if err == nil {
			request.Write(j.Runner, j.out, result)
		}
		return err
	}
}

func aggregateShards(request *search.Aggregation, owner aggregate.Owner) fanoutTask {
	return func(j *searchJob, c *fanout.Command) error {
		result, name, err := c.Aggregate(j.Context(), request)
		if err != nil {
			return err
		}
		owner.Index = name
		return j.writeAggregation(request, owner, result)
	}
}

func describeShards(j *searchJob, c *fanout.Command) error {
	info, definition, err := c.Info(j.Context(), errUnknownIndex)
	if err == nil {
		info.Write(j.out, definition)
	}
	return err
}

func listIndexes(j *searchJob, c *fanout.Command) error {
	h, err := c.Definitions(j.Context())
	if err != nil {
		return err
	}
	j.out.Set(len(h.Names))
	for _, name := range h.Names {
		j.out.BulkString(name)
	}
	return nil
}

func defineOnShards(j *searchJob, c *fanout.Command) error {
	err := c.Define(j.Context())
	if err == nil {
		j.out.OK()
	}
	return err
}

// dropWithDocuments deletes the documents first, so that the command can be repeated if it fails halfway.
func dropWithDocuments(j *searchJob, c *fanout.Command) error {
	h, err := c.Definitions(j.Context())
	switch {
	case err != nil:
		return err
	case h.Definition == nil:
		return errUnknownToDrop
	}
	if err := c.DeleteDocuments(j.Context(), h.Definition, errUnknownToDrop); err != nil {
		return err
	}
	c.Request.Args = []string{c.Request.Args[0], h.Definition.Name}
	return defineOnShards(j, c)
}

func (r cursorRequest) findOnAnyNode(j *searchJob, c *fanout.Command) error {
	reply, err := c.Cursor(j.Context())
	switch {
	case err != nil:
		return err
	case reply == nil && r.delete:
		return aggregate.Error("Cursor does not exist")
	case reply == nil:
		return schema.Replyf("Cursor not found, id: %d", r.id)
	}
	j.out.Raw(reply)
	return nil
}
