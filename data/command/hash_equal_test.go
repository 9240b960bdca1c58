package command_test

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// withFields appends a list of fields of width arguments, now and then a wrong one, and options on either side.
func (g *generator) withFields(head []string, width int, options ...string) []string {
	n := 1 + g.IntN(4)
	list := []string{g.anyCase("FIELDS"), fmt.Sprint(n)}
	for range n {
		list = append(list, []string{g.field(), g.value()}[:width]...)
	}
	if g.chance(6) {
		list[g.IntN(2)] = g.pick("0", "-1", "1", "9", "x", "", "FIELDS", "2147483648", "9223372036854775807")
	}
	if g.chance(15) {
		return slices.Concat(head, list, options)
	}
	return slices.Concat(head, options, list)
}

// fieldRequests leaves out what only Valkey takes.
func fieldRequests() []request {
	var all []request
	add := func(name string, make func(*generator) []string) {
		all = append(all, request{name: name, weight: 10, make: make})
	}
	expire := func(name string, when func(*generator) string) {
		add(name, func(g *generator) []string {
			return g.withFields([]string{g.hkey(), when(g)}, 1, strings.Fields(g.pick("", "", "", "NX", "xx", "GT", "lt", "NX GT", "GT LT", "NX NX", "ZZ"))...)
		})
	}
	expire("hexpire", (*generator).seconds)
	expire("hpexpire", (*generator).millis)
	expire("hexpireat", (*generator).secondsAt)
	expire("hpexpireat", (*generator).millisAt)
	for _, name := range []string{"httl", "hpttl", "hexpiretime", "hpexpiretime", "hpersist", "hgetdel"} {
		add(name, func(g *generator) []string { return g.withFields([]string{g.hkey()}, 1) })
	}
	options := func(g *generator, others ...string) []string {
		if g.chance(60) {
			return append(strings.Fields(g.pick(others...)), g.expiry()...)
		}
		return strings.Fields(g.pick(others...))
	}
	add("hgetex", func(g *generator) []string {
		return g.withFields([]string{g.hkey()}, 1, options(g, "", "", "", "persist", "PERSIST", "KEEPTTL")...)
	})
	for range 3 {
		add("hsetex", func(g *generator) []string {
			return g.withFields([]string{g.hkey()}, 2, options(g, "", "", "", "fnx", "FXX", "KEEPTTL", "FXX KEEPTTL", "FNX FXX", "PERSIST")...)
		})
	}
	add("hscan", func(g *generator) []string { return []string{g.hkey(), "0", "COUNT", "100000", g.anyCase("NOVALUES")} })
	return append(all, requestsNamed("hset", "hsetnx", "hdel", "hget", "hmget", "hgetall", "hlen", "hincrby", "hincrbyfloat", "rename", "copy", "move", "del")...)
}

// sameOfFields allows for Redis's clock, which goes on, and for its order of fields, which is by expiry.
func sameOfFields(_ *driver, name string, args [][]byte, want, got []byte) bool {
	w, _ := commandtest.Parse(want)
	g, _ := commandtest.Parse(got)
	if w.Type == '-' || w.Type != g.Type {
		// An NX that was appended to a request without fields is an option here, as in Valkey.
		return name == "hsetex" && g.Type == '-' && bytes.HasSuffix(want, []byte("argument: NX\r\n"))
	}
	sorted := func(v commandtest.Value, size int) []string { return slices.Sorted(slices.Values(chunks(v, size))) }
	switch name {
	case "hgetall":
		return slices.Equal(sorted(w, 2), sorted(g, 2))
	case "hscan":
		return slices.Equal(sorted(w.Elems[1], 1), sorted(g.Elems[1], 1))
	}
	slack, timed := map[string]int{"httl": 90, "hexpiretime": 90, "hpttl": 90_000, "hpexpiretime": 90_000}[name]
	return timed && slices.EqualFunc(w.Elems, g.Elems, func(a, b commandtest.Value) bool {
		x, _ := strconv.Atoi(a.Text)
		y, _ := strconv.Atoi(b.Text)
		return x == y || min(x, y) > 0 && max(x-y, y-x) < slack
	})
}

func TestFieldExpiryEqualsRedis(t *testing.T) {
	later{build: testenv.Redis8, requests: fieldRequests(), same: sameOfFields}.compare(t)
}
