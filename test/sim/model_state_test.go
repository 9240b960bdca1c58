package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/scriptset"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
)

// clusterState is everything that clients can read of a cluster, by what they ask.
type clusterState map[string]string

func (got clusterState) diff(want clusterState) string {
	all := maps.Clone(want)
	maps.Copy(all, got)
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if got[name] != want[name] {
			lines = append(lines, fmt.Sprintf("%s\n   got %.300q\n  want %.300q\n", name, got[name], want[name]))
		}
	}
	return strings.Join(lines[:min(len(lines), 8)], "")
}

// read returns the cluster's state. Every read is routed by a key or covers all shards, so slots may move meanwhile.
func (c *modelClient) read() clusterState {
	s := clusterState{}
	for _, tag := range modelTags {
		for _, db := range modelDBs {
			c.readKeys(s, tag, db)
		}
		c.readShardState(s, tag)
	}
	c.readIndexes(s)
	return s
}

// keys returns the keys with a hash tag.
func (c *modelClient) keys(tag string, db int) []string {
	reply := c.do(tag, db, []string{"EXISTS", tag}, []string{"KEYS", "*" + tag + "*"})
	c.ok(reply.Err)
	return groupTexts(reply.At(1).List, 1)
}

func (c *modelClient) readKeys(s clusterState, tag string, db int) {
	var reads [][]string
	for _, key := range c.keys(tag, db) {
		kind, _, _ := strings.Cut(key, ":")
		for _, read := range append([]string{"PEXPIRETIME KEY"}, valueKinds[kind].reads...) {
			reads = append(reads, strings.Fields(strings.Replace(read, "KEY", key, 1)))
		}
	}
	reply := c.do(tag, db, append(reads, []string{"EXISTS", tag})...)
	c.ok(reply.Err)
	for i, read := range reads {
		s[fmt.Sprint("db ", db, " ", read)] = valueText(read, reply.At(i))
	}
}

// valueText leaves out what may differ between equal values: order, memory layout and idle times.
func valueText(read []string, r respreply.Reply) string {
	switch read[0] {
	case "SMEMBERS":
		return unorderedText(r, 1)
	case "HGETALL":
		return unorderedText(r, 2)
	case "XINFO":
		if read[1] == "STREAM" {
			return fieldsText(r, "last-generated-id", "max-deleted-entry-id", "entries-added")
		}
	}
	return replyText(r)
}

func fieldsText(r respreply.Reply, names ...string) (text string) {
	if r.Err != nil {
		return replyText(r)
	}
	for _, name := range names {
		text += name + "=" + replyText(r.Field(name)) + " "
	}
	return text
}

// readShardState reads what the commands on a hash tag need of the shard that serves it.
func (c *modelClient) readShardState(s clusterState, tag string) {
	reads := [][]string{
		{"EXISTS", tag},
		{"FUNCTION", "LIST", "WITHCODE", "LIBRARYNAME", "common*"},
		{"FUNCTION", "LIST", "WITHCODE", "LIBRARYNAME", localLibrary(tag)},
		{"SCRIPT", "EXISTS", scriptset.Sum([]byte(commonScript)), scriptset.Sum([]byte(localScript(tag)))},
		{"CONFIG", "GET", "notify-keyspace-events"},
	}
	reply := c.do(tag, 0, reads...)
	c.ok(reply.Err)
	for i, read := range reads {
		s[fmt.Sprint(read, " at ", tag)] = replyText(reply.At(i))
	}
}

func (c *modelClient) search(command string) respreply.Reply {
	return c.do(modelTags[len(command)%len(modelTags)], 0, strings.Fields(command))
}

func (c *modelClient) readIndexes(s clusterState) {
	s["FT._LIST"] = unorderedText(c.search("FT._LIST"), 1)
	for _, name := range append(slices.Sorted(maps.Keys(modelIndexes)), modelAlias) {
		info := c.search("FT.INFO " + name)
		if s["FT.INFO "+name] = fieldsText(info, "index_name", "index_definition", "attributes"); info.Err != nil || name == modelAlias {
			continue
		}
		for _, query := range []string{"*", "@color:{red|green}", "@n:[0 50]", "@text:blue"} {
			found := c.do(modelTags[0], 0, []string{"FT.SEARCH", name, query, "NOCONTENT", "LIMIT", "0", "1000"})
			s["FT.SEARCH "+name+" "+query] = unorderedText(found, 1)
		}
		if strings.Contains(modelIndexes[name].create, "BFLOAT16") {
			near := []string{"FT.SEARCH", name, "@v:[VECTOR_RANGE 900 $q]", "NOCONTENT", "LIMIT", "0", "1000", "PARAMS", "2", "q", "\x48\x42", "DIALECT", "2"}
			s["FT.SEARCH "+name+" near 50"] = unorderedText(c.do(modelTags[0], 0, near), 1)
		}
		sums := "FT.AGGREGATE " + name + " @color:{red|green|blue} GROUPBY 1 @color REDUCE SUM 1 @n AS sum"
		s[sums] = unorderedText(c.search(sums), 1)
	}
}
