package command

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
)

var scanCommands = map[string]func(*Ctx){"SCAN": cmdScan, "SSCAN s": cmdSScan, "HSCAN h": cmdHScan, "ZSCAN z": cmdZScan}

// scanData has n keys, and a set, a hash and a sorted set with n elements. Their tables have grown for extra more.
func scanData(cfg keyspace.Config, secret string, n, extra int) *keyspace.Keyspace {
	cfg.HashSeed = keyspace.NewHashSeed(secret)
	ks := keyspace.New(cfg)
	db, s, h, z := ks.DB(0), ks.NewSet(), ks.NewHash(), ks.NewZSet()
	for i := range n + extra {
		name := fmt.Append(nil, "e", i)
		if i >= n {
			name[0] = 'x'
		} else if i%2 == 0 {
			name = append(name, "{large slot}"...)
		}
		db.SetString(name, nil)
		s.Add(name)
		h.Set(name, nil)
		z.Set(name, 1)
	}
	db.SetObject([]byte("s"), s)
	db.SetObject([]byte("h"), h)
	db.SetObject([]byte("z"), z)
	return ks
}

// wantCompleteScans runs each command from a cursor, on the data that at returns for each step.
func wantCompleteScans(t *testing.T, n int, from string, at func(step int) *keyspace.Keyspace) {
	t.Helper()
	for request, handler := range scanCommands {
		cursor, seen := from, map[string]bool{}
		for step := 0; step == 0 || cursor != "0" && step < n; step++ {
			c := Ctx{KS: at(step), Args: bytesOf(request + " " + cursor + " COUNT 50 MATCH e*"), Out: &resp.Writer{}}
			handler(&c)
			lines := bytes.Split(c.Out.B, []byte("\r\n"))
			if len(lines) > finishAtOnce && n > finishAtOnce {
				t.Fatalf("%s ignores COUNT", request)
			}
			number, _ := strconv.ParseFloat(string(lines[2]), 64) // as JavaScript clients do
			cursor = strconv.FormatFloat(number, 'f', 0, 64)
			limit := float64(1 << 31)
			if c.KS.Config().Slots && !strings.Contains(request, " ") {
				limit = 1e14
			}
			if number >= limit {
				t.Fatalf("%s returns the cursor %s", request, cursor)
			}
			for _, line := range lines {
				if bytes.HasPrefix(line, []byte("e")) {
					seen[string(line)] = true
				}
			}
		}
		if cursor != "0" || len(seen) != n {
			t.Errorf("%s is at cursor %s, and has returned %d of %d elements", request, cursor, len(seen), n)
		}
	}
}

func TestScansAcrossNodes(t *testing.T) {
	const small, large = 500, finishAtOnce + 500
	for _, slots := range []bool{false, true} {
		cfg := keyspace.Config{Slots: slots}
		compact := keyspace.Config{Slots: slots, SetMaxListpackEntries: small, ZSetMaxListpackEntries: small}
		first := scanData(cfg, "a", large, 0)
		run := func(name string, n int, from string, at func(int) *keyspace.Keyspace) {
			t.Run(fmt.Sprintf("%s, slots %v", name, slots), func(t *testing.T) { wantCompleteScans(t, n, from, at) })
		}
		alternating := func(nodes ...*keyspace.Keyspace) func(int) *keyspace.Keyspace {
			return func(step int) *keyspace.Keyspace { return nodes[step%2] }
		}
		switching := func(nodes ...*keyspace.Keyspace) func(int) *keyspace.Keyspace {
			return func(step int) *keyspace.Keyspace { return nodes[min(step/30, 1)] }
		}
		sizes, rng := alternating(first, scanData(cfg, "a", large, 2*large)), rand.New(rand.NewPCG(1, 2))
		run("alternating table sizes", large, "0", sizes)
		run("random table sizes", large, "0", func(int) *keyspace.Keyspace { return sizes(rng.Int()) })
		run("alternating encodings", small, "0", alternating(scanData(cfg, "a", small, small), scanData(compact, "a", small, 0)))
		run("alternating seeds", small, "0", alternating(scanData(cfg, "a", small, small), scanData(cfg, "b", small, small)))
		run("another seed", large, "0", switching(first, scanData(cfg, "b", large, 0)))
		run("another mode", large, "0", switching(first, scanData(keyspace.Config{Slots: !slots}, "a", large, 0)))
		for _, untagged := range []uint64{1, 1027, 5<<28 | 100<<14 | 9000} {
			run("an older node's cursor", large, fmt.Sprint(untagged), alternating(first, first))
		}
	}
}

func TestScanContinuesToAPointWithACursor(t *testing.T) {
	format := keyspace.New(keyspace.Config{}).ElementCursors()
	next := map[uint64]uint64{0: 1 << 33, 1 << 33: 1 << 32}
	cursor := new(scanOptions).step(format, 1<<35, func(point uint64, _ int) uint64 { return next[point] })
	if point, _ := format.Decode(cursor); point != 1<<32 {
		t.Errorf("the scan stops at %#x", point)
	}
}
