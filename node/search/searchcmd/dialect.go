package searchcmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/node/search"
)

// The node that a client has reached decides on the dialect (command.Ctx.Valkey). It spells Valkey's defaults out in
// the arguments, so that other shards and the log need not know them, and translates errors last.

// explicitArgs returns the arguments after a command's name, as they are run.
func explicitArgs(name string, args []string, valkey bool) []string {
	switch {
	case name == "ft.alter" && len(args) > 4 && beginsWithOne(args[1:], "SKIPINITIALSCAN"), // it adds no document to the index
		name == "ft.create" && len(args) > 2 && beginsWithOne(args[1:], schema.RedisDefaults):
		return slices.Delete(args, 1, 2)
	case !valkey:
	case name == "ft.create":
		return slices.Concat(args[:1], schema.WithValkeyDefaults(args[1:]))
	case name == "ft.search", name == "ft.aggregate", name == "ft.explain":
		return slices.Insert(args, 2, "DIALECT", "2") // the client's own overrides it
	}
	return args
}

// beginsWithOne is false for a repeated option, which the next shard would remove after this one has checked the level.
func beginsWithOne(args []string, option string) bool {
	return strings.EqualFold(args[0], option) && !strings.EqualFold(args[1], option)
}

// keepsArrays reports whether a reply has the same form in RESP3 as in RESP2. FT.CURSOR continues that of FT.AGGREGATE.
func keepsArrays(x *command.Ctx) bool {
	return x.Valkey && x.Cmd.Flags&command.KeepsArrays != 0
}

func parseSearch(args []string, valkey bool) (*search.Search, error) {
	request, err := search.ParseSearch(args)
	if err == nil && valkey {
		err = request.FollowValkey()
	}
	return request, err
}

func parseAggregation(args []string, valkey bool) (*search.Aggregation, error) {
	request, err := search.ParseAggregation(args)
	if err == nil && valkey {
		err = request.FollowValkey()
	}
	return request, err
}

// errorText returns the reply for a request's error. It compares texts, because that is all that other shards send.
func errorText(err error, request [][]byte, valkey bool) string {
	if !valkey || len(request) < 2 {
		return err.Error()
	}
	switch name := string(request[1]); err.Error() {
	case errIndexExists.Error():
		return fmt.Sprintf("Index %.200s in database 0 already exists.", name)
	case errUnknownIndex.Error(), errUnknownToDrop.Error(), search.NoSuchIndex(name).Error():
		return fmt.Sprintf("Index with name '%.200s' not found in database 0", name)
	}
	return err.Error()
}
