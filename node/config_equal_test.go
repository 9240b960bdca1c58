package node

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// missingParameters are those of Redis that a node does not know, each with its reason.
var missingParameters = map[string]string{
	"hide-user-data-from-log": "it is about the arguments in Redis's reports of a crash, which a node does not write",
}

// otherValues are parameters that begin with another value than in Redis, each with its reason.
var otherValues = map[string]string{
	"appendfsync": "every write is on disk before its reply", "appendonly": "every write is logged",
	"lazyfree-lazy-eviction": lazy, "lazyfree-lazy-expire": lazy, "lazyfree-lazy-server-del": lazy, "lazyfree-lazy-user-del": lazy, "lazyfree-lazy-user-flush": lazy,
	"maxmemory-clients":     "clients may take a tenth of the memory",
	"sanitize-dump-payload": "dumps are always read with care",
	"set-proc-title":        "a node does not",
	"io-threads":            threads, "io-threads-do-reads": threads,
	"activedefrag": defragments, "active-defrag-ignore-bytes": defragments, "active-defrag-threshold-lower": defragments, "active-defrag-threshold-upper": defragments,
	"tcp-backlog": "the system's limit",
	"port":        where, "bind": where, "dir": where, "pidfile": where, "logfile": where, "unixsocket": where, "proc-title-template": where,
	"enable-debug-command": "each is started with its own", "save": "the tests' redis-server is started without",
}

const (
	lazy        = "memory is always freed in the background"
	threads     = "clients are served on all processors"
	defragments = "a node stays within its size without tuning"
	where       = "each has its own"
)

// judgedOtherwise are parameters that have one value less or one alone here, as is said at their rows; that
// are kept as secrets; that take any text here; or that redis-server refuses because of how it was
// built and what it may do.
var judgedOtherwise = regexp.MustCompile(`^((replica|slave)-(read-only|serve-stale-data)|masterauth|masteruser|activedefrag|tls-.*|oom-score-adj|replicaof|slaveof|(replica|slave)-priority|locale-collate|cluster-announce-human-nodename)$`)

// TestParametersEqualRedis compares which parameters there are, and of those without effect which values they take.
func TestParametersEqualRedis(t *testing.T) {
	redis := testenv.Redis74.Start(t)
	ours, theirs := commandtest.Dial(t, startNode(t, nil).Addr()), commandtest.Dial(t, redis.Addr)
	all := func(c *commandtest.Client) map[string]string {
		v, err := commandtest.Parse(c.Do("CONFIG", "GET", "*"))
		if err != nil {
			t.Fatal(err)
		}
		m := map[string]string{}
		for pair := range slices.Chunk(v.Elems, 2) {
			m[pair[0].Text] = pair[1].Text
		}
		return m
	}
	known, want := all(ours), all(theirs)
	for _, name := range slices.Sorted(maps.Keys(want)) {
		value, there := known[name]
		_, excused := missingParameters[name]
		switch {
		case there && excused:
			t.Errorf("%s is there: take it off the list", name)
		case !there && !excused:
			t.Errorf("there is no %s", name)
		case there && value != want[name] && otherValues[name] == "":
			t.Errorf("%s is %q, not %q", name, value, want[name])
		}
	}
	values := []string{"", "0", "1", "-1", "-5", "yes", "NO", "no", "maybe", "x", "1k", "2mb", "1 2", "900 1 300 10", "0 200 800", "0 0 3000", "101", "70000", "1.5", "{x}", "{title}", "a_b",
		"2147483648", "save force", "save nosave", "default", "debug", "swapdb", "hostname", "Clients", "relative", "panic"}
	for _, p := range parameters {
		if _, there := want[p.name]; !there || !config.Lookup(p.name).NoEffect && !strings.HasPrefix(p.name, "active-defrag-") || judgedOtherwise.MatchString(p.name) {
			continue
		}
		for _, v := range values {
			got, want := ours.Do("CONFIG", "SET", p.name, v), theirs.Do("CONFIG", "SET", p.name, v)
			if string(got) != string(want) {
				t.Errorf("CONFIG SET %s %q\n got  %q\n want %q", p.name, v, got, want)
				continue
			}
			if want[0] == '-' {
				continue
			}
			if got, want := ours.Do("CONFIG", "GET", p.name), theirs.Do("CONFIG", "GET", p.name); string(got) != string(want) {
				t.Errorf("after CONFIG SET %s %q\n got  %q\n want %q", p.name, v, got, want)
			}
		}
	}
}

// TestSizesEqualRedis sets the parameters by which values are kept one way or another.
func TestSizesEqualRedis(t *testing.T) {
	redis := testenv.StartRedis(t)
	ours, theirs := commandtest.Dial(t, startNode(t, nil).Addr()), commandtest.Dial(t, redis.Addr)
	for _, p := range parameters {
		if !regexp.MustCompile(`^(hash|zset|list|hll|stream)-|^set-max-intset`).MatchString(p.name) {
			continue
		}
		for _, v := range []string{"0", "1", "yes", "1k", "2mb", "1KB", "1.5", "10%", "512"} {
			for _, ask := range [][]string{{"CONFIG", "SET", p.name, v}, {"CONFIG", "GET", p.name}} {
				if got, want := ours.Do(ask...), theirs.Do(ask...); string(got) != string(want) {
					t.Errorf("%q, value %q\n got  %q\n want %q", ask, v, got, want)
				}
			}
		}
	}
}
