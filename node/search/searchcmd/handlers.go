package searchcmd

import (
	"fmt"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/search/aggregate"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/internal/mem/argv"
	"github.com/redoubtdb/redoubt/node/search"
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
	errCannotSkip    command.Error = "ERR SKIPINITIALSCAN cannot leave out existing keys, and some match this index. " +
		"Omit the option to index them too, or choose a PREFIX that they do not have"
)

const (
	// maxSearchBytes bounds the arguments of an FT command, which are parsed under the lock.
	maxSearchBytes = 4 << 20
	maxIndexName   = 1024
)

// A handler gets the arguments after the command's name. It writes its reply, or returns an error.
type handler func(ft *Commands, x *command.Ctx, c Client, args []string) error

// Rows returns the FT commands. bind returns the node's Commands and the client of a running command.
func Rows(bind func(*command.Ctx) (*Commands, Client)) []*command.Command {
	row := func(name string, arity int, flags command.Flags, h handler, summary string) *command.Command {
		c := &command.Command{
			Name: name, Summary: summary, Group: "search", Since: "8.0.0", Arity: arity, Flags: flags,
			Categories: command.CatSearch, Keyspace: true,
			Handler: func(x *command.Ctx) {
				ft, client := bind(x)
				ft.serve(x, client, h)
			},
		}
		if flags&command.Write != 0 {
			c.Reply, c.Effects = command.ReplyShort, command.EffectsArguments // they change definitions
		}
		return c
	}
	const reads, writes, adds = command.ReadOnly, command.Write, command.Write | command.DenyOOM
	drop := row("ft.dropindex", -2, writes, (*Commands).dropIndex, "Deletes a search index, and optionally its documents")
	drop.Categories |= command.CatDangerous
	drop.Effects = command.EffectsUnbounded // it may delete the documents
	return []*command.Command{
		row("ft.create", -2, adds, (*Commands).create, "Creates a search index"),
		row("ft.alter", -5, adds, (*Commands).alter, "Adds fields to a search index"),
		drop,
		row("ft.aliasadd", 3, adds, (*Commands).aliasAdd, "Adds an alias to a search index"),
		row("ft.aliasupdate", 3, adds, (*Commands).aliasUpdate, "Adds an alias to a search index, or moves it there"),
		row("ft.aliasdel", 2, writes, (*Commands).aliasDel, "Removes an alias of a search index"),
		row("ft._list", 1, reads|command.KeepsArrays, (*Commands).list, "Lists the search indexes"),
		row("ft.info", -2, reads|command.KeepsArrays, (*Commands).info, "Describes a search index"),
		row("ft.search", -3, reads|command.KeepsArrays, (*Commands).search, "Returns the documents that match a query"),
		row("ft.aggregate", -3, reads|command.KeepsArrays, (*Commands).aggregate, "Groups, transforms and sorts the documents that match a query"),
		row("ft.hybrid", -3, reads, (*Commands).hybrid, "Combines the results of a text query and a vector query"),
		row("ft.explain", -3, reads, (*Commands).explain, "Shows how a query is parsed"),
		row("ft.tagvals", 3, reads, (*Commands).tagVals, "Lists the distinct values of a TAG field"),
		{Name: "ft.cursor", Summary: "Commands about the cursors of FT.AGGREGATE", Group: "search", Since: "8.0.0", Arity: -2, Categories: command.CatSearch, Sub: []*command.Command{
			row("read", -4, reads|command.KeepsArrays, (*Commands).cursorRead, "Returns the next rows of a cursor"),
			row("del", 4, reads, (*Commands).cursorDel, "Closes a cursor"),
		}},
	}
}

func tooLarge(args [][]byte) bool {
	return len(args) > search.MaxArguments || argv.Memory(args) > maxSearchBytes
}

func stringsOf(args [][]byte) []string {
	all := make([]string, len(args))
	for i, a := range args {
		all[i] = string(a)
	}
	return all
}

// serve applies the checks that all FT commands share, and runs one.
func (ft *Commands) serve(x *command.Ctx, c Client, h handler) {
	switch {
	case x.DB != 0 && x.Cmd.Name == "ft.create":
		x.Error(errCreateOtherDB)
	case x.DB != 0:
		x.Error(errSearchOtherDB)
	case tooLarge(x.Args):
		x.Out.Errorf("ERR a search command may have %d arguments and %d bytes", search.MaxArguments, maxSearchBytes)
	default:
		if out, proto := x.Out, x.Out.Proto; keepsArrays(x) {
			out.Proto = 2
			defer func() { out.Proto = proto }()
		}
		if err := ft.dispatch(x, c, explicitArgs(x.Cmd.Name, stringsOf(x.Args[1:]), x.Valkey), h); err != nil {
			x.Out.Error(errorText(err, x.Args, x.Valkey))
		}
	}
}

// dispatch decides where a command runs. local is its handler for a single shard.
func (ft *Commands) dispatch(x *command.Ctx, c Client, args []string, local handler) error {
	if intercept := c.Interceptor(); intercept != nil {
		return intercept(x, c, args, func() error { return local(ft, x, c, args) })
	}
	if ft.SpansShards(c.Identity().Cluster) && !isLocalInfo(x, args) {
		return ft.fanOut(x, c, args)
	}
	return local(ft, x, c, args)
}

func isLocalInfo(x *command.Ctx, args []string) bool {
	if x.Cmd.Name != "ft.info" {
		return false
	}
	request, err := search.ParseInfo(args, x.Valkey)
	return err == nil && request.Local()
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

func (ft *Commands) create(x *command.Ctx, c Client, args []string) error {
	name, definitions := args[0], x.KS.Indexes()
	if definitions.Resolve(name) != nil {
		return errIndexExists
	}
	if err := checkNewName(name, definitions.Len()); err != nil {
		return err
	}
	if err := checkNewDefinition(x, c, args[1:]); err != nil {
		return err
	}
	ft.define(x, name, args[1:])
	return nil
}

// checkNewDefinition decides whether a client may create an index over this shard's keys.
func checkNewDefinition(x *command.Ctx, c Client, args []string) error {
	parsed, err := schema.Parse(args)
	if err != nil {
		return err
	}
	anyOf := []command.KeyFlags{command.KeyAccess}
	if parsed.Filter == nil { // the keys that FT.DROPINDEX DD deletes would reveal their values
		anyOf = append(anyOf, command.KeyUpdate)
	}
	if err := permitPrefixes(x, c, parsed.Prefixes, anyOf...); err != nil {
		return err
	}
	if parsed.SkipsExistingKeys() && search.HasDocuments(x.KS, parsed, x.Now) {
		return errCannotSkip
	}
	return nil
}

func (ft *Commands) define(x *command.Ctx, name string, args []string) {
	builds, before := ft.env.Builds, x.KS.Indexes().Get(name)
	x.SetIndex(name, args)
	builds.begin(x, before, x.KS.Indexes().Get(name))
	ft.env.Indexes.Begin(name)
	builds.decide(x)
	x.Out.OK()
}

func (ft *Commands) alter(x *command.Ctx, c Client, args []string) error {
	d := x.KS.Indexes().Resolve(args[0])
	if d == nil {
		return errUnknownIndex
	}
	if err := permitIndexChange(x, c, d); err != nil {
		return err
	}
	a := schema.NewArgs(args[1:])
	if !a.Take("SCHEMA") || !a.Take("ADD") {
		a.Fail("ALTER must be followed by SCHEMA ADD")
	}
	if a.Err() != nil {
		return a.Err()
	}
	extended, err := schema.Extend(d.Args, a.Rest())
	if err == nil {
		ft.define(x, d.Name, extended)
	}
	return err
}

func (ft *Commands) dropIndex(x *command.Ctx, c Client, args []string) error {
	d := x.KS.Indexes().Resolve(args[0])
	switch {
	case d == nil:
		return errUnknownToDrop
	case len(args) > 2 || len(args) == 2 && args[1] != "" && !strings.EqualFold(args[1], "DD"): // redis-py before version 6 sends an empty argument
		return schema.Replyf("Unknown argument `%.100s`", args[len(args)-1])
	}
	if err := permitIndexChange(x, c, d); err != nil {
		return err
	}
	if len(args) == 2 && args[1] != "" {
		keys, err := ft.env.Indexes.Keys(d.Name)
		if err != nil {
			return err
		}
		for _, key := range keys {
			x.DeleteIn(0, []byte(key))
		}
	}
	x.DropIndex(d.Name)
	ft.env.Indexes.Update()
	x.Out.OK()
	return nil
}

func (ft *Commands) aliasAdd(x *command.Ctx, c Client, args []string) error {
	if _, exists := x.KS.Indexes().Alias(args[0]); exists {
		return errAliasExists
	}
	return ft.aliasUpdate(x, c, args)
}

func (ft *Commands) aliasUpdate(x *command.Ctx, c Client, args []string) error {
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
	if err := permitIndexChange(x, c, definitions.Get(name), definitions.Resolve(alias)); err != nil {
		return err
	}
	x.SetIndexAlias(alias, name)
	x.Out.OK()
	return nil
}

func (ft *Commands) aliasDel(x *command.Ctx, c Client, args []string) error {
	if _, exists := x.KS.Indexes().Alias(args[0]); !exists {
		return errNoAlias
	}
	if err := permitIndexChange(x, c, x.KS.Indexes().Resolve(args[0])); err != nil {
		return err
	}
	x.DropIndexAlias(args[0])
	x.Out.OK()
	return nil
}

func (ft *Commands) list(x *command.Ctx, _ Client, _ []string) error {
	x.Out.Set(x.KS.Indexes().Len())
	for _, d := range x.KS.Indexes().All() {
		x.Out.BulkString(d.Name)
	}
	return nil
}

// info is only for users who may read every key of the index, since its counts are of all of them.
func (ft *Commands) info(x *command.Ctx, c Client, args []string) error {
	if x.KS.Indexes().Resolve(args[0]) == nil {
		return errUnknownIndex
	}
	request, err := search.ParseInfo(args, x.Valkey)
	if err != nil {
		return err
	}
	info, definition, err := ft.env.Indexes.Info(args[0])
	if err != nil {
		return err
	}
	if err := permitPrefixes(x, c, definition.Prefixes, command.KeyAccess); err != nil {
		return err
	}
	request.Write(x.Out, info, definition)
	return nil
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
func cursorOf(x *command.Ctx, c Client, args []string) (r cursorRequest, _ aggregate.Owner, err error) {
	if r, err = parseCursor(args); err != nil {
		return r, aggregate.Owner{}, err
	}
	d := x.KS.Indexes().Resolve(r.index)
	if d == nil {
		return r, aggregate.Owner{}, search.NoSuchIndex(r.index)
	}
	owner := cursorOwner(c)
	owner.Index = d.Name
	return r, owner, nil
}

func (ft *Commands) cursorRead(x *command.Ctx, c Client, args []string) error {
	r, owner, err := cursorOf(x, c, args)
	if err != nil {
		return err
	}
	page, err := ft.env.Indexes.Cursors.Read(owner, r.id, r.count, time.Now())
	if err != nil {
		return err
	}
	w := ft.run(x, c, 0, func(j *job) error {
		search.WritePage(j.Runner, j.out, page)
		return nil
	})
	if w != nil {
		w.invalidateCursor()
	}
	return nil
}

// invalidateCursor changes the ID in a waiting FT.CURSOR READ. The cursor has advanced, so a repeated request must not
// get the next page.
func (w *Wait) invalidateCursor() { w.Args[3] = []byte("0") }

func (ft *Commands) cursorDel(x *command.Ctx, c Client, args []string) error {
	r, owner, err := cursorOf(x, c, args)
	if err == nil {
		err = ft.env.Indexes.Cursors.Delete(owner, r.id, time.Now())
	}
	if err == nil {
		x.Out.OK()
	}
	return err
}
