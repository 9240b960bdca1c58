package command_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// polygon is a BYPOLYGON option, most likely in Sicily. Its edges may cross each other.
func (g *generator) polygon() []string {
	count := 3 + g.IntN(5)
	a := args(g.anyCase("BYPOLYGON"), fmt.Sprint(count))
	if g.chance(5) {
		a[1] = g.pick("2", "0", "-3", "9", "x", "3.0", "2147483647", "2147483648", "-2147483649")
	}

	lon, lat, size := 11.5, 36., 4.
	if g.chance(30) {
		lon, lat, size = g.Float64()*300-180, g.Float64()*80-70, 60
	}
	for range count {
		a = append(a, fmt.Sprintf("%.7f", lon+size*g.Float64()), fmt.Sprintf("%.7f", lat+size*g.Float64()))
	}
	if g.chance(4) {
		a[2+g.IntN(2*count)] = g.pick("181", "-181", "abc", "", "nan", "inf")
	}
	return a
}

// polygonSearch is a polygon, rarely next to an option that excludes it or to another polygon.
func (g *generator) polygonSearch() []string {
	if !g.chance(10) {
		return g.polygon()
	}

	other := strings.Fields(g.pick("FROMLONLAT 13 37", "BYRADIUS 90 km", "BYBOX 90 90 km", "FROMMEMBER p1", "BYPOLYGON 3 12 36 15 36 13 39"))
	if g.chance(50) {
		return with(other, g.polygon())
	}
	return with(g.polygon(), other)
}

var polygonStore = request{"geosearchstore", 3, func(g *generator) []string {
	return with(with(args("g2", g.gkey()), g.polygonSearch()), g.geoOptions(false))
}}

func TestPolygonsEqualValkey(t *testing.T) {
	// Valkey words the error for a missing FROMMEMBER differently from Redis.
	same := func(_ *driver, _ string, _ [][]byte, want, got []byte) bool {
		return string(want) == "-ERR member p1 does not exist\r\n" && strings.Contains(string(got), "could not decode")
	}
	later{build: testenv.Valkey9, exact: true, same: same, requests: []request{
		polygonStore,
		{"geoadd", 10, func(g *generator) []string { return with(args(g.gkey()), g.places()) }},
		{"geosearch", 10, func(g *generator) []string { return with(with(args(g.gkey()), g.polygonSearch()), g.geoOptions(true)) }},
		{"geosearch", 10, func(g *generator) []string { return with(with(args(g.gkey()), g.polygon()), args("WITHDIST")) }},
	}}.compare(t)
}

func TestOpenBitCountEqualsValkey(t *testing.T) {
	open := request{"bitcount", 10, func(g *generator) []string { return args(g.bkey(), g.bitIndex()) }}
	later{build: testenv.Valkey9, exact: true, requests: []request{
		open, {"set", 10, func(g *generator) []string { return args(g.bkey(), g.value()) }},
		{"del", 2, func(g *generator) []string { return args(g.bkey()) }},
	}}.compare(t)
}

// Whole rounds are compared, for both encodings, because single steps have nothing in common.
func TestNoScoresEqualsValkey(t *testing.T) {
	d := newDriver(t, startOracle(t, testenv.Valkey9).Addr, 0)
	for i := range 300 {
		d.both(raw("ZADD", "large", fmt.Sprint(i), fmt.Sprint("m", i)))
	}
	d.both(raw("ZADD", "small", "1.5", "m1", "2", "m2"))
	d.both(raw("SET", "string", "v"))

	for _, key := range args("large", "small", "string", "missing") {
		for options := range strings.SplitSeq("NOSCORES;noscores MATCH m1*;COUNT 7 NOSCORES NOSCORES;MATCH NOSCORES;NOSCORES x;NOSCORES COUNT", ";") {
			d.round(2, 1, slices.Concat(args("ZSCAN", key, "0"), strings.Fields(options)))
		}
	}
}

// STOREDIST stores the distance from the polygon's center in meters.
func TestPolygonDistancesEqualValkey(t *testing.T) {
	valkey := commandtest.Dial(t, testenv.Valkey9.Start(t).Addr)
	ours := newSubject(t, 1, testNow, 2)
	for request := range strings.SplitSeq("GEOADD g 1 1 a 2 1 b 9 9 c;GEOSEARCHSTORE d g BYPOLYGON 3 0 0 5 0 0 6 STOREDIST;ZCOUNT d 0 +inf;"+
		"GEOSEARCH g BYPOLYGON 3 0 0 5 0 0 6 WITHDIST ASC;ZRANGEBYSCORE d 80000 120000;ZRANGEBYSCORE d 120000 200000;"+
		"GEOSEARCH g ASC ASC ASC ASC BYPOLYGON 3;GEOSEARCH g ASC ASC ASC ASC BYPOLYGON 3 1", ";") {
		words := strings.Fields(request)
		got, _ := ours.do(raw(words...))
		want := valkey.Do(words...)
		if string(got) != string(want) {
			t.Errorf("%s\n got %q\nwant %q", request, got, want)
		}
	}
}
