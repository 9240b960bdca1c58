package node

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestUsageEqualRedis compares what counts as a use of which keys with a real redis-server.
func TestUsageEqualRedis(t *testing.T) {
	testenv.Extended(t)
	// Without a limit and a policy it shares small integers, and their use, between keys.
	redis, n := testenv.StartRedis(t, "--maxmemory", "1gb", "--maxmemory-policy", "allkeys-lru"), startNode(t, nil)
	idle := func(addr string) []string {
		return usageOf(t, addr, "IDLETIME", func(seconds int) string { return strconv.FormatBool(seconds < idleBefore) })
	}
	if diff := differingLines(idle(redis.Addr), idle(n.Addr())); diff != "" {
		t.Errorf("which keys were used:\n%s", diff)
	}
	// Then each use counts as one.
	counted := func(addr string) []string {
		c := commandtest.Talk(t, addr)
		c.Expect([2]string{"CONFIG SET maxmemory-policy volatile-lfu lfu-log-factor 0 lfu-decay-time 0", "+OK"})
		return usageOf(t, addr, "FREQ", strconv.Itoa)
	}
	if diff := differingLines(counted(redis.Addr), counted(n.Addr())); diff != "" {
		t.Errorf("how often keys were used:\n%s", diff)
	}
}

// idleBefore is what usageOf sets: seconds, or a count of uses.
const idleBefore = 100

// usageOf runs the commands of notified. Before each, all keys are restored with an IDLETIME or
// FREQ of idleBefore; what it has become after is listed as show tells it.
func usageOf(t *testing.T, addr, what string, show func(int) string) (all []string) {
	c := commandtest.Dial(t, addr)
	do := func(words ...string) commandtest.Value {
		v, err := commandtest.Parse(c.Do(words...))
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	do("FLUSHALL")
	do("SET", "dumped", "1")
	dump := do("DUMP", "dumped").Text
	queued := false
	for line := range strings.Lines(notified) {
		if line = strings.TrimSpace(line); line == "" || strings.Contains(line, "short") {
			continue
		}
		words := commandtest.Words(line)
		if i := slices.Index(words, "<dump>"); i > 0 {
			words[i] = dump
		}
		do(words...)
		all = append(all, line)
		if queued = words[0] == "MULTI" || queued && words[0] != "EXEC"; queued {
			continue
		}
		var used []string
		for _, k := range do("KEYS", "*").Elems {
			n, err := strconv.Atoi(do("OBJECT", what, k.Text).Text)
			if err != nil {
				t.Fatal(err)
			}
			used = append(used, " "+k.Text+" "+show(n))
			do("RESTORE", k.Text, "0", do("DUMP", k.Text).Text, "REPLACE", what, strconv.Itoa(idleBefore))
		}
		slices.Sort(used)
		all = append(all, used...)
	}
	return all
}
