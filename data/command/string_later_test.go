package command_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zeebo/xxh3"

	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// word is one of so few strings that comparisons often hold.
func (g *generator) word() string { return g.pick("1", "01", "foo", "", strings.Repeat("long", 70)) }

func (g *generator) comparison() []string {
	if g.chance(50) {
		return args(g.anyCase(g.pick("IFEQ", "IFNE")), g.word())
	}
	return args(g.anyCase(g.pick("IFDEQ", "IFDNE")), g.anyCase(fmt.Sprintf("%016x", xxh3.HashString(g.word()))))
}

// setOption is never a time in the past, with which SET deletes the key at once since Redis 8.
func (g *generator) setOption() []string {
	if g.chance(40) {
		return args("EX", g.seconds())
	}
	return args(g.anyCase(g.pick("GET", "KEEPTTL")))
}

func (g *generator) countedPairs() []string {
	pairs := g.pairs(g.skey)
	return with(args(fmt.Sprint(len(pairs)/2)), pairs)
}

func (g *generator) incrEx() []string {
	number, by := g.number, "BYINT"
	if g.chance(40) {
		number, by = g.float, "BYFLOAT"
	}
	a := args(g.pick("e", "f", g.skey()))
	options := [][]string{{g.anyCase(by), number()}, {"LBOUND", number()}, {"ubound", number()}, {"SATURATE"}, g.expiry(), {"ENX"}, {"PERSIST"}}
	for _, i := range g.Perm(len(options)) {
		if g.chance([]int{85, 30, 30, 50, 40, 15, 10}[i]) {
			a = with(a, options[i])
		}
	}
	if g.chance(5) {
		a = with(a, options[g.IntN(len(options))])
	}
	return a
}

var setWord = request{"set", 10, func(g *generator) []string { return args(g.skey(), g.word()) }}

var redis8StringRequests = []request{
	setWord,
	{"set", 10, func(g *generator) []string {
		options := [][]string{g.comparison()}
		for g.chance(40) {
			options = append(options, g.setOption())
		}
		if g.chance(20) {
			options = append(options, [][]string{g.comparison(), {"NX"}, {"XX"}}[g.IntN(3)])
		}
		g.Shuffle(len(options), func(i, j int) { options[i], options[j] = options[j], options[i] })
		return with(args(g.skey(), g.word()), slices.Concat(options...))
	}},
	{"set", 1, func(g *generator) []string { return args(g.skey(), g.word(), g.pick("IFDEQ", "IFDNE"), g.word()) }},
	{"digest", 5, func(g *generator) []string { return args(g.key()) }},
	{"delex", 10, func(g *generator) []string { return with(args(g.skey()), g.comparison()) }},
	{"delex", 3, func(g *generator) []string { return args(g.key(), g.pick("IFDEQ", "NOPE"), g.word())[:g.pickInt(1, 3)] }},
	{"msetex", 10, func(g *generator) []string {
		a := g.countedPairs()
		if g.chance(10) {
			a[0] = g.integer()
		}
		for g.chance(40) {
			a = append(a, g.pick("NX", "xx", "XX", "KEEPTTL", "GET", "PERSIST"))
		}
		if g.chance(50) {
			a = with(a, g.expiry())
		}
		return a
	}},
	{"increx", 10, (*generator).incrEx}, {"increx", 10, (*generator).incrEx}, {"increx", 10, (*generator).incrEx},
	{"set", 5, func(g *generator) []string { return args(g.pick("e", "f"), g.pick(g.number(), g.number(), g.float())) }},
}

var valkeyStringRequests = []request{
	setWord,
	{"set", 10, func(g *generator) []string {
		return args(g.skey(), g.word(), g.pick("GET", "KEEPTTL", "NX"), "IFEQ", g.word())
	}},
	{"delifeq", 10, func(g *generator) []string { return args(g.skey(), g.word()) }},
}

// keysOf asks which keys some of the requests have, and what they do with them.
func keysOf(requests []request) request {
	return request{"command", 5, func(g *generator) []string {
		r := requests[g.IntN(len(requests))]
		return with(args("GETKEYSANDFLAGS", r.name), r.make(g))
	}}
}

func TestStringsEqualRedis8(t *testing.T) {
	later{build: testenv.Redis8, requests: slices.Concat(redis8StringRequests, []request{keysOf(redis8StringRequests)},
		requestsNamed("get", "hmset", "pttl", "pexpiretime"))}.compare(t)
}

func TestStringsEqualValkey(t *testing.T) {
	later{build: testenv.Valkey9, requests: slices.Concat(valkeyStringRequests, requestsNamed("get", "hmset", "pttl", "setex")),
		exact: true}.compare(t)
}

func countRequest(name string) request {
	return request{name, 10, func(g *generator) []string {
		a := args("3", g.inputKey(), g.inputKey(), g.inputKey(), "AGGREGATE", g.anyCase("COUNT"))
		a = with(a, g.combineOptions(a[:4], true))
		if strings.HasSuffix(name, "store") {
			return with(args(g.zkey()), a)
		}
		return append(a, "WITHSCORES")
	}}
}

var redis8Combinations = []request{
	{"bitop", 10, func(g *generator) []string {
		a := args(g.anyCase(g.pick("DIFF", "DIFF1", "ANDOR", "ONE")), g.bkey(), g.bkey())
		for g.chance(65) {
			a = append(a, g.bkey())
		}
		return a
	}},
	{"set", 10, func(g *generator) []string { return args(g.bkey(), g.value()) }},
	{"get", 10, func(g *generator) []string { return args(g.bkey()) }},
	{"zadd", 10, func(g *generator) []string { return args(g.zkey(), g.small(), g.word(), g.small(), g.word()) }},
	{"sadd", 3, func(g *generator) []string { return args(g.setKey(), g.word()) }},
	countRequest("zunion"), countRequest("zinter"), countRequest("zunionstore"), countRequest("zinterstore"),
}

func TestCombinationsEqualRedis8(t *testing.T) {
	later{build: testenv.Redis8, requests: redis8Combinations}.compare(t)
}

func TestComparingLargeStrings(t *testing.T) {
	s := newSubject(t, 1, testNow, 2)
	value := strings.Repeat("x", 2*large.From+5)
	for _, tt := range []struct{ how, operand, want string }{
		{"IFEQ", value, ":1\r\n"}, {"IFEQ", "y" + value[1:], ":0\r\n"}, {"IFEQ", value[1:] + "y", ":0\r\n"}, {"IFEQ", value[1:], ":0\r\n"},
		{"IFDEQ", fmt.Sprintf("%016x", xxh3.HashString(value)), ":1\r\n"},
	} {
		s.do(raw("SET", "k", value))
		if got, _ := s.do(raw("DELEX", "k", tt.how, tt.operand)); string(got) != tt.want {
			t.Errorf("%s %.20s: %q", tt.how, tt.operand, got)
		}
	}
}
