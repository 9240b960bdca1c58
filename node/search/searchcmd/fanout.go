package searchcmd

import (
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/search/aggregate"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node/search"
	"github.com/redoubtdb/redoubt/node/search/fanout"
)

// On a cluster with several shards, this node coordinates the FT commands of its clients (package fanout). The client
// waits as it does for any long search, and the coordinator runs without the lock. Shard is the other side.

// UseFanout lets FT commands reach the other shards. It is called before any client is served.
func (ft *Commands) UseFanout(c *fanout.Coordinator) { ft.fanout = c }

// SpansShards reports whether FT commands read the primaries of all shards instead of this node's data: another shard
// has slots, or is about to. The caller holds the lock.
func (ft *Commands) SpansShards(clusterPort bool) bool {
	switch st := ft.env.Keyspace().Ownership(); {
	case ft.fanout == nil:
		return false
	case st == nil:
		return clusterPort && ft.env.Served() != slot.All()
	default:
		return ft.env.Served() != slot.All() || len(st.Moves()) > 0
	}
}

// A fanoutTask is the part of an FT command that waits for other shards.
type fanoutTask func(j *job, c *fanout.Command) error

func (ft *Commands) fanOut(x *command.Ctx, c Client, args []string) error {
	if !c.CanWait() {
		name := strings.ToUpper(strings.ReplaceAll(x.Cmd.FullName(), "|", " "))
		return schema.Replyf("ERR %s cannot run in a transaction or script on a cluster with several shards", name)
	}
	id := c.Identity()
	user := id.Account.User()
	cmd := &fanout.Command{Coordinator: ft.fanout, Patience: ft.env.HoldTimeout(), Request: fanout.Request{
		Command: x.Cmd.FullName(), Args: append([]string{string(x.Args[0])}, args...), Proto: x.Out.Proto, Valkey: x.Valkey,
		User: user.Name(), Rules: rulesOf(user), ClientName: id.Name, ClientAddr: id.Addr,
	}}
	if len(args) > 0 {
		cmd.Request.Index = args[0]
	}
	task, timeout, err := planFanout(x.Cmd.FullName(), c, args, x.Valkey)
	if err != nil {
		return err
	}
	w := ft.run(x, c, timeout, func(j *job) error {
		if !j.Long() {
			return j.Err()
		}
		return task(j, cmd)
	})
	if x.Cmd.FullName() == "ft.cursor|read" {
		w.invalidateCursor()
	}
	return nil
}

// planFanout parses a command, so that a malformed one is refused before any shard is asked.
func planFanout(name string, c Client, args []string, valkey bool) (_ fanoutTask, timeout time.Duration, _ error) {
	switch name {
	case "ft.search":
		request, err := parseSearch(args, valkey)
		if err != nil {
			return nil, 0, err
		}
		return searchShards(request), request.Timeout, nil
	case "ft.aggregate":
		request, err := parseAggregation(args, valkey)
		if err != nil {
			return nil, 0, err
		}
		return aggregateShards(request, cursorOwner(c)), request.Timeout, nil
	case "ft.hybrid":
		request, err := search.ParseHybrid(args)
		if err != nil {
			return nil, 0, err
		}
		return hybridOnShards(request, cursorOwner(c)), request.Timeout, nil
	case "ft.explain":
		request, err := parseSearch(args, valkey)
		return explainOnShards(request), 0, err
	case "ft.tagvals":
		return listTags, 0, nil
	case "ft.cursor|read", "ft.cursor|del":
		request, err := parseCursor(args)
		return request.findOnAnyNode, 0, err
	case "ft.info":
		request, err := search.ParseInfo(args, valkey)
		return describeShards(request), 0, err
	case "ft._list":
		return listIndexes, 0, nil
	case "ft.create":
		// The owner of the definitions reports what is wrong with one.
		if parsed, err := schema.Parse(args[1:]); err == nil && parsed.SkipsExistingKeys() {
			return createWithoutDocuments, 0, nil
		}
	case "ft.dropindex":
		if len(args) == 2 && strings.EqualFold(args[1], "DD") {
			return dropWithDocuments, 0, nil
		}
	}
	return defineOnShards, 0, nil
}

func searchShards(request *search.Search) fanoutTask {
	return func(j *job, c *fanout.Command) error {
		c.Tolerate(request.Tolerance, request.Timeout)
		result, err := c.Search(j.Context(), request)
		if err == nil {
			request.Write(j.Runner, j.out, result)
		}
		return err
	}
}

func aggregateShards(request *search.Aggregation, owner aggregate.Owner) fanoutTask {
	return func(j *job, c *fanout.Command) error {
		c.Tolerate(request.Tolerance, request.Timeout)
		result, name, err := c.Aggregate(j.Context(), fanout.Aggregate, request)
		if err != nil {
			return err
		}
		owner.Index = name
		return j.writeAggregation(request, owner, result)
	}
}

func hybridOnShards(request *search.Hybrid, owner aggregate.Owner) fanoutTask {
	return func(j *job, c *fanout.Command) error {
		began := time.Now()
		result, name, err := c.Aggregate(j.Context(), fanout.Hybrid, request)
		if err != nil {
			return err
		}
		owner.Index = name
		return j.writeHybrid(request, owner, result, began)
	}
}

func explainOnShards(request *search.Search) fanoutTask {
	return func(j *job, c *fanout.Command) error {
		h, err := c.Definitions(j.Context())
		switch {
		case err != nil:
			return err
		case h.Definition == nil:
			return search.NoSuchIndex(request.Index)
		}
		definition, err := schema.Parse(h.Definition.Args)
		if err != nil {
			return err
		}
		return j.writeExplanation(request, definition)
	}
}

func listTags(j *job, c *fanout.Command) error {
	tags, err := c.Tags(j.Context())
	if err == nil {
		search.WriteTags(j.Runner, j.out, tags)
	}
	return err
}

func describeShards(request *search.InfoRequest) fanoutTask {
	return func(j *job, c *fanout.Command) error {
		c.Tolerate(request.Tolerance, 0)
		info, definition, err := c.Info(j.Context(), errUnknownIndex)
		if err == nil {
			request.Write(j.out, info, definition)
		}
		return err
	}
}

func listIndexes(j *job, c *fanout.Command) error {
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

func defineOnShards(j *job, c *fanout.Command) error {
	err := c.Define(j.Context())
	if err == nil {
		j.out.OK()
	}
	return err
}

// createWithoutDocuments creates an index with SKIPINITIALSCAN, for which no shard may have a key.
func createWithoutDocuments(j *job, c *fanout.Command) error {
	h, err := c.Definitions(j.Context())
	if err != nil {
		return err
	}
	if h.Definition != nil {
		// Applications repeat FT.CREATE at every start, and expect this error.
		return errIndexExists
	}
	if err := c.CheckCreate(j.Context()); err != nil {
		return err
	}
	return defineOnShards(j, c)
}

// dropWithDocuments deletes the documents first, so that the command can be repeated if it fails halfway.
func dropWithDocuments(j *job, c *fanout.Command) error {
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

func (r cursorRequest) findOnAnyNode(j *job, c *fanout.Command) error {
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
