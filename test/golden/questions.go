package golden

import (
	"context"
	"fmt"
	"slices"
)

// databases is how many a Redoubt has.
const databases = 16

// readers are the commands that say all there is of a key, by its type.
var readers = map[string][][]string{
	"string": {{"get", ""}},
	"hash":   {{"hgetall", ""}},
	"list":   {{"lrange", "", "0", "-1"}},
	"set":    {{"smembers", ""}},
	"zset":   {{"zrange", "", "0", "-1", "withscores"}},
	"stream": {{"xrange", "", "-", "+"}, {"xinfo", "stream", "", "full", "count", "0"}},

	"ReJSON-RL": {{"json.get", ""}},
}

// Over is a key whose time is over when the data is opened, and that nobody had deleted:
// the question for it does.
var Over = Question{15, []string{"get", "over"}}

// digest is a checksum over everything that is left then, where DEBUG is allowed.
var digest = Question{0, []string{"debug", "digest"}}

// Questions are those that the whole content of a server answers: every key with its
// type, encoding, expiry and value.
func (d Databases) Questions(ctx context.Context) (all []Question, err error) {
	for db := range databases {
		keys, err := d(db).Keys(ctx, "*").Result()
		if err != nil {
			return nil, fmt.Errorf("list the keys of database %d: %w", db, err)
		}
		slices.Sort(keys)
		all = append(all, Question{db, []string{"dbsize"}})
		for _, key := range keys {
			kind, err := d(db).Type(ctx, key).Result()
			if err != nil {
				return nil, fmt.Errorf("type of %q: %w", key, err)
			}
			if readers[kind] == nil {
				return nil, fmt.Errorf("key %q is a %s, for which there is no question", key, kind)
			}
			for _, command := range append([][]string{{"type", ""}, {"object", "encoding", ""}, {"pexpiretime", ""}}, readers[kind]...) {
				command = slices.Clone(command)
				command[slices.Index(command, "")] = key
				all = append(all, Question{db, command})
			}
		}
	}
	return all, nil
}
