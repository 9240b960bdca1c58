package engine

import (
	"fmt"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/data/search/schema"
	"github.com/redoubtdb/redoubt/internal/storage/level"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/argv"
	"github.com/redoubtdb/redoubt/node/internal/search"
	"github.com/redoubtdb/redoubt/node/internal/search/aggregate"
)

// Errors in Redis's words. Libraries compare them, including their case.
const (
	errIndexExists    command.Error = "Index already exists"
	errUnknownIndex   command.Error = "Unknown index name"
	errUnknownToDrop  command.Error = "Unknown Index name"
	errUnknownTarget  command.Error = "Unknown index name (or name is an alias itself)"
	errAliasExists    command.Error = "Alias already exists"
	errNoAlias        command.Error = "Alias does not exist"
	errAliasConflicts command.Error = "Alias conflicts with an existing index name"
	errCreateOtherDB  command.Error = "Cannot create index on db != 0"

	errSearchOtherDB command.Error = "ERR search indexes exist only in database 0"
)

const (
	// maxSearchBytes bounds the arguments of an FT command, which are parsed under the lock.
	maxSearchBytes = 4 << 20
	maxIndexName   = 1024
)

// A searchHandler gets the arguments after the command's name. It writes its reply, or returns an error.
type searchHandler func(x *command.Ctx, args []string) error

func searchRows() []*command.Command {
	row := func(name string, arity int, flags command.Flags, h searchHandler, summary string) *command.Command {
		c := &command.Command{
			Name: name, Summary: summary, Group: "search", Since: "8.0.0", Arity: arity, Flags: flags,
			Categories: command.CatSearch, Keyspace: true, Handler: h.handle,
		}
		if flags&command.Write != 0 {
			c.Level = command.AtLevel(level.Indexes)
		}
		return c
	}
	const reads, writes, adds = command.ReadOnly, command.Write, command.Write | command.DenyOOM
	drop := row("ft.dropindex", -2, writes, ftDropIndex, "Deletes a search index, and optionally its documents")
	drop.Categories |= command.CatDangerous
	return []*command.Command{
		row("ft.create", -2, adds, ftCreate, "Creates a search index"),
		row("ft.alter", -5, adds, ftAlter, "Adds fields to a search index"),
		drop,
		row("ft.aliasadd", 3, adds, ftAliasAdd, "Adds an alias to a search index"),
		row("ft.aliasupdate", 3, adds, ftAliasUpdate, "Adds an alias to a search index, or moves it there"),
		row("ft.aliasdel", 2, writes, ftAliasDel, "Removes an alias of a search index"),
		row("ft._list", 1, reads, ftList, "Lists the search indexes"),
		row("ft.info", 2, reads, ftInfo, "Describes a search index"),
		row("ft.search", -3, reads, ftSearch, "Returns the documents that match a query"),
		row("ft.aggregate", -3, reads, ftAggregate, "Groups, transforms and sorts the documents that match a query"),
		{Name: "ft.cursor", Summary: "Commands about the cursors of FT.AGGREGATE", Group: "search", Since: "8.0.0", Arity: -2, Categories: command.CatSearch, Sub: []*command.Command{
			row("read", -4, reads, ftCursorRead, "Returns the next rows of a cursor"),
			row("del", 4, reads, ftCursorDel, "Closes a cursor"),
		}},
	}
}

func (h searchHandler) handle(x *command.Ctx) {
	switch {
	case x.DB != 0 && x.Cmd.Name == "ft.create":
		x.Error(errCreateOtherDB)
	case x.DB != 0:
		x.Error(errSearchOtherDB)
	case x.Cmd.Flags&command.Write != 0 && !x.Writes(level.Indexes):
		x.NeedsLevel(level.Indexes)
	case len(x.Args) > search.MaxArguments || argv.Memory(x.Args) > maxSearchBytes:
		x.Out.Errorf("ERR a search command may have %d arguments and %d bytes", search.MaxArguments, maxSearchBytes)
	default:
		args := make([]string, len(x.Args)-1)
		for i, a := range x.Args[1:] {
			args[i] = string(a)
		}
		if err := SessionOf(x).searchHandler(h)(x, args); err != nil {
			x.Out.Error(err.Error())
		}
	}
}

// checkNewName validates the name of a new index or alias, of which there are so many already.
func checkNewName(name string, existing int) error {
	switch {
	case len(name) > maxIndexName:
		return fmt.Errorf("ERR the name of an index or alias may have %d bytes", maxIndexName)
	case existing >= schema.MaxIndexes:
		return fmt.Errorf("ERR there may be %d indexes, and as many aliases", schema.MaxIndexes)
	}
	return nil
}

func ftCreate(x *command.Ctx, args []string) error {
	name, definitions := args[0], x.KS.Indexes()
	if definitions.Resolve(name) != nil {
		return errIndexExists
	}
	if err := checkNewName(name, definitions.Len()); err != nil {
		return err
	}
	parsed, err := schema.Parse(args[1:])
	if err != nil {
		return err
	}
	if err := permitPrefixes(x, parsed.Prefixes, command.KeyAccess, command.KeyUpdate); err != nil {
		return err
	}
	defineIndex(x, name, args[1:])
	return nil
}

func defineIndex(x *command.Ctx, name string, args []string) {
	builds, before := indexBuilds{Of(x)}, x.KS.Indexes().Get(name)
	x.SetIndex(name, args)
	builds.begin(x, before, x.KS.Indexes().Get(name))
	Of(x).indexes.Begin(name)
	builds.decide(x)
	x.Out.OK()
}

func ftAlter(x *command.Ctx, args []string) error {
	d := x.KS.Indexes().Resolve(args[0])
	if d == nil {
		return errUnknownIndex
	}
	if err := permitIndexChange(x, d); err != nil {
		return err
	}
	a := schema.NewArgs(args[1:])
	if a.Take("SKIPINITIALSCAN") {
		a.Unsupported("SKIPINITIALSCAN")
	} else if !a.Take("SCHEMA") || !a.Take("ADD") {
		a.Fail("ALTER must be followed by SCHEMA ADD")
	}
	if a.Err() != nil {
		return a.Err()
	}
	extended, err := schema.Extend(d.Args, a.Rest())
	if err == nil {
		defineIndex(x, d.Name, extended)
	}
	return err
}

func ftDropIndex(x *command.Ctx, args []string) error {
	d := x.KS.Indexes().Resolve(args[0])
	switch {
	case d == nil:
		return errUnknownToDrop
	case len(args) > 2 || len(args) == 2 && !strings.EqualFold(args[1], "DD"):
		return schema.Replyf("Unknown argument `%.100s`", args[len(args)-1])
	}
	if err := permitIndexChange(x, d); err != nil {
		return err
	}
	if len(args) == 2 {
		keys, err := Of(x).indexes.Keys(d.Name)
		if err != nil {
			return err
		}
		for _, key := range keys {
			x.DeleteIn(0, []byte(key))
		}
	}
	x.DropIndex(d.Name)
	Of(x).indexes.Update()
	x.Out.OK()
	return nil
}

func ftAliasAdd(x *command.Ctx, args []string) error {
	if _, exists := x.KS.Indexes().Alias(args[0]); exists {
		return errAliasExists
	}
	return ftAliasUpdate(x, args)
}

func ftAliasUpdate(x *command.Ctx, args []string) error {
	alias, name, definitions := args[0], args[1], x.KS.Indexes()
	switch _, exists := definitions.Alias(alias); {
	case definitions.Get(name) == nil:
		return errUnknownTarget
	case definitions.Get(alias) != nil:
		return errAliasConflicts
	case !exists:
		if err := checkNewName(alias, len(definitions.Aliases())); err != nil {
			return err
		}
	}
	if err := permitIndexChange(x, definitions.Get(name), definitions.Resolve(alias)); err != nil {
		return err
	}
	x.SetIndexAlias(alias, name)
	x.Out.OK()
	return nil
}

func ftAliasDel(x *command.Ctx, args []string) error {
	if _, exists := x.KS.Indexes().Alias(args[0]); !exists {
		return errNoAlias
	}
	if err := permitIndexChange(x, x.KS.Indexes().Resolve(args[0])); err != nil {
		return err
	}
	x.DropIndexAlias(args[0])
	x.Out.OK()
	return nil
}

func ftList(x *command.Ctx, _ []string) error {
	x.Out.Set(x.KS.Indexes().Len())
	for _, d := range x.KS.Indexes().All() {
		x.Out.BulkString(d.Name)
	}
	return nil
}

// ftInfo is only for users who may read every key of the index, since its counts are of all of them.
func ftInfo(x *command.Ctx, args []string) error {
	s := SessionOf(x)
	if x.KS.Indexes().Resolve(args[0]) == nil {
		return errUnknownIndex
	}
	definition, err := s.e.indexes.Schema(args[0])
	if err != nil {
		return err
	}
	if err := permitPrefixes(x, definition.Prefixes, command.KeyAccess); err != nil {
		return err
	}
	return s.e.indexes.WriteInfo(x.Out, args[0])
}

func ftSearch(x *command.Ctx, args []string) error {
	request, err := search.ParseSearch(args)
	if err != nil {
		return err
	}
	Of(x).runSearch(x, request.Timeout, func(j *searchJob) error {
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

func ftAggregate(x *command.Ctx, args []string) error {
	request, err := search.ParseAggregation(args)
	if err != nil {
		return err
	}
	owner := cursorOwner(x)
	Of(x).runSearch(x, request.Timeout, func(j *searchJob) error {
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

// writeAggregation writes a result, or its first page if the request asks for a cursor.
func (j *searchJob) writeAggregation(request *search.Aggregation, owner aggregate.Owner, result aggregate.Result) error {
	if request.Pipeline.Cursor == nil {
		search.WriteAggregate(j.Runner, j.out, result)
		return nil
	}
	page, err := j.s.e.indexes.Cursors.Open(owner, result, *request.Pipeline.Cursor, time.Now())
	if err == nil {
		search.WritePage(j.Runner, j.out, page)
	}
	return err
}

// cursorRequest is a parsed FT.CURSOR READ or DEL.
type cursorRequest struct {
	delete bool
	index  string
	id     int64
	count  int
}

func parseCursor(args []string) (cursorRequest, error) {
	a := schema.NewArgs(args)
	r := cursorRequest{delete: a.Keyword() == "DEL", index: a.String("FT.CURSOR"), id: int64(a.Count("the cursor's ID"))}
	if a.Take("COUNT") {
		r.count = a.Count("COUNT")
	}
	if a.More() {
		a.Keyword()
		a.Unknown()
	}
	return r, a.Err()
}

// cursorOf parses FT.CURSOR, and returns who asks for the cursor.
func cursorOf(x *command.Ctx, args []string) (r cursorRequest, _ aggregate.Owner, err error) {
	if r, err = parseCursor(args); err != nil {
		return r, aggregate.Owner{}, err
	}
	d := x.KS.Indexes().Resolve(r.index)
	if d == nil {
		return r, aggregate.Owner{}, search.NoSuchIndex(r.index)
	}
	owner := cursorOwner(x)
	owner.Index = d.Name
	return r, owner, nil
}

func ftCursorRead(x *command.Ctx, args []string) error {
	r, owner, err := cursorOf(x, args)
	if err != nil {
		return err
	}
	page, err := Of(x).indexes.Cursors.Read(owner, r.id, r.count, time.Now())
	if err != nil {
		return err
	}
	Of(x).runSearch(x, 0, func(j *searchJob) error {
		search.WritePage(j.Runner, j.out, page)
		return nil
	})
	if b := SessionOf(x).blocked; b != nil { // the cursor has moved on, so a repeated request must not get the next page
		b.wait.Args[3] = []byte("0")
	}
	return nil
}

func ftCursorDel(x *command.Ctx, args []string) error {
	r, owner, err := cursorOf(x, args)
	if err == nil {
		err = Of(x).indexes.Cursors.Delete(owner, r.id, time.Now())
	}
	if err == nil {
		x.Out.OK()
	}
	return err
}
