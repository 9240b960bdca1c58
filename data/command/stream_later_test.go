package command_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func (g *generator) references() string {
	return g.anyCase(g.pick("KEEPREF", "DELREF", "ACKED", "ACKED"))
}

func (g *generator) deletion(a ...string) []string {
	if g.chance(80) {
		a = append(a, g.references())
	}
	ids := g.streamIDs()
	n := fmt.Sprint(len(ids))
	if g.chance(5) {
		n = g.integer()
	}
	a = with(append(a, g.anyCase("IDS"), n), ids)
	if g.chance(10) {
		a = append(a, g.references())
	}
	return a
}

// nextEntry is an ID above all others, and fields.
func (g *generator) nextEntry() []string {
	g.lastMS += int64(g.IntN(3) / 2)
	return args(fmt.Sprint(g.lastMS, "-*"), "a", g.small())
}

var redis8StreamRequests = slices.Concat(
	slices.Repeat([]request{{"xadd", 10, func(g *generator) []string { return with(args(g.xkey()), g.nextEntry()) }}}, 8),
	[]request{
		{"xadd", 5, func(g *generator) []string {
			return slices.Concat(args(g.xkey(), g.references()), g.trim(), g.nextEntry())
		}},
		{"xtrim", 8, func(g *generator) []string { return slices.Concat(args(g.xkey()), g.trim(), args(g.references())) }},
		{"xdelex", 5, func(g *generator) []string { return g.deletion(g.xkey()) }},
		{"xackdel", 10, func(g *generator) []string { return g.deletion(g.xkey(), g.pick("g1", "g2")) }},
		{"xgroup", 2, func(g *generator) []string { return args("CREATE", g.xkey(), g.pick("g1", "g2"), "0", "MKSTREAM") }},
		{"xgroup", 1, func(g *generator) []string { return args("DESTROY", g.xkey(), "g2") }},
		{"xreadgroup", 10, func(g *generator) []string {
			return args("GROUP", g.pick("g1", "g2"), "c", "COUNT", g.xcount(), "STREAMS", g.xkey(), ">")
		}},
		{"xreadgroup", 10, func(g *generator) []string {
			return args("GROUP", g.pick("g1", "g2"), "c", "NOACK", "STREAMS", g.xkey(), g.pick(">", ">", ">", "+"))
		}},
		{"xread", 5, func(g *generator) []string {
			return args("COUNT", g.xcount(), "STREAMS", g.xkey(), g.xkey(), "+", g.pick("+", "0", "$"))
		}},
		{"xpending", 10, func(g *generator) []string { return args(g.xkey(), g.pick("g1", "g2")) }},
	},
	requestsNamed("xack", "xrange", "xlen"))

func TestStreamsEqualRedis8(t *testing.T) {
	later{build: testenv.Redis8, requests: slices.Concat(redis8StreamRequests, []request{keysOf(redis8StreamRequests)}, seldom(requestsNamed("incr")))}.compare(t)
}

// A deleted entry with a high ID must not shield those behind it: the effect would remove others.
func TestTrimPassesDeletedEntries(t *testing.T) {
	s := newSubject(t, 1, testNow, 2)
	s.strict = true
	for _, request := range []string{"XADD s 1 a 1", "XADD s 99 a 1", "XDEL s 99", "XSETID s 99 MAXDELETEDID 1", "XSETID s 1"} {
		s.do(raw(strings.Fields(request)...))
	}
	for id := 2; id <= 12; id++ {
		s.do(raw("XADD", "s", fmt.Sprint(id), "a", "1"))
	}
	if got, _ := s.do(raw("XTRIM", "s", "MINID", "10", "DELREF")); string(got) != ":9\r\n" {
		t.Errorf("removed %q", got)
	}
}
