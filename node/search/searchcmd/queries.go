package searchcmd

import (
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/search/aggregate"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/node/search"
)

// The handlers of the commands that query an index, on a single shard.

func (ft *Commands) search(x *command.Ctx, c Client, args []string) error {
	request, err := parseSearch(args, x.Valkey)
	if err != nil {
		return err
	}
	ft.run(x, c, request.Timeout, func(j *job) error {
		v, allow, err := j.open(request.Index)
		if err != nil {
			return err
		}
		result, err := request.Run(j.Runner, v, allow)
		if err == nil {
			request.Write(j.Runner, j.out, result)
		}
		return err
	})
	return nil
}

func (ft *Commands) aggregate(x *command.Ctx, c Client, args []string) error {
	request, err := parseAggregation(args, x.Valkey)
	if err != nil {
		return err
	}
	owner := cursorOwner(c)
	ft.run(x, c, request.Timeout, func(j *job) error {
		v, allow, err := j.open(request.Index)
		if err != nil {
			return err
		}
		result, err := request.Run(j.Runner, v, allow)
		if err != nil {
			return err
		}
		owner.Index = v.Name
		return j.writeAggregation(request, owner, result)
	})
	return nil
}

func (ft *Commands) hybrid(x *command.Ctx, c Client, args []string) error {
	began := time.Now()
	request, err := search.ParseHybrid(args)
	if err != nil {
		return err
	}
	owner := cursorOwner(c)
	ft.run(x, c, request.Timeout, func(j *job) error {
		v, allow, err := j.open(request.Index)
		if err != nil {
			return err
		}
		result, err := request.Run(j.Runner, v, allow)
		if err != nil {
			return err
		}
		owner.Index = v.Name
		return j.writeHybrid(request, owner, result, began)
	})
	return nil
}

func (ft *Commands) tagVals(x *command.Ctx, c Client, args []string) error {
	ft.run(x, c, 0, func(j *job) error {
		v, allow, err := j.open(args[0])
		if err != nil {
			return err
		}
		tags, err := v.Tags(j.Runner, args[1], allow)
		if err == nil {
			search.WriteTags(j.Runner, j.out, tags)
		}
		return err
	})
	return nil
}

func (ft *Commands) explain(x *command.Ctx, c Client, args []string) error {
	request, err := parseSearch(args, x.Valkey)
	if err != nil {
		return err
	}
	definition, err := ft.env.Indexes.Schema(request.Index)
	if err == nil {
		ft.run(x, c, 0, func(j *job) error { return j.writeExplanation(request, definition) })
	}
	return err
}

func (j *job) writeExplanation(request *search.Search, definition *schema.Schema) error {
	explanation, err := request.Explain(j.Runner, definition)
	if err == nil {
		j.out.BulkString(explanation)
	}
	return err
}

// writeAggregation writes a result, or its first page if the request asks for a cursor.
func (j *job) writeAggregation(request *search.Aggregation, owner aggregate.Owner, result aggregate.Result) error {
	if request.Finish(j.Runner, &result); request.Pipeline.Cursor == nil {
		search.WriteAggregate(j.Runner, j.out, result)
		return nil
	}
	page, err := j.env.Indexes.Cursors.Open(owner, result, *request.Pipeline.Cursor, time.Now())
	if err == nil {
		search.WritePage(j.Runner, j.out, page)
	}
	return err
}

// writeHybrid writes a result, or its cursors if the request asks for them.
func (j *job) writeHybrid(request *search.Hybrid, owner aggregate.Owner, result aggregate.Result, began time.Time) error {
	if request.Pipeline.Cursor != nil {
		return request.OpenCursors(j.out, &j.env.Indexes.Cursors, owner, result, time.Now())
	}
	search.WriteHybrid(j.Runner, j.out, result, time.Since(began))
	return nil
}
