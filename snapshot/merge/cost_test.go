package merge

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

const costBudget = 100_000

// repeat runs commands n times. # is the round, ? a random one, and $ a value of 2,000 bytes.
func (s *shard) repeat(n int, commands string) {
	r, value := rand.New(rand.NewPCG(1, 2)), noise(2000)
	for i := range n {
		for c := range strings.SplitSeq(commands, ";") {
			words := strings.Fields(strings.ReplaceAll(c, "#", strconv.Itoa(i)))
			for j, w := range words {
				words[j] = strings.ReplaceAll(strings.ReplaceAll(w, "?", strconv.Itoa(r.IntN(n))), "$", value)
			}
			if reply := s.run(0, words...); reply[0] == '-' {
				s.t.Fatalf("%s: %s", c, reply)
			}
		}
		s.commit()
	}
}

var randomMoves = strings.Repeat("lmove k? k? left right;", 9) + "lmove k# k? left right"

func TestMergeCostsAtMostThreeReplays(t *testing.T) {
	sizes := []int{220}
	if !testing.Short() {
		sizes = append(sizes, 1000)
	}
	for name, c := range map[string]struct {
		base, log string
		fits      bool // every group is within the budget
	}{
		"renames":              {"set k# $", "rename k# new#", true},
		"pairs of queues":      {"rpush k# $ a b", "lmove k# busy# left right;lmove k# busy# left right", true},
		"separate stores":      {"zadd k# 1 $ 2 a;zadd f# 1 a", "zinterstore f# 2 k# f#", true},
		"stores with a filter": {"zadd k# 1 $ 2 a;zadd filter 1 a", "zinterstore out# 2 k# filter", false},
		"random stores":        {"zadd k# 1 $ 2 a", "zinterstore out? 3 k# k? k?", false},
		"random moves":         {"rpush k# $ a b c d e f", randomMoves, false},
		"a group among others": {"rpush k# $ a;set other# $", "lmove k# all right left;append other# x", false},
		"one temporary key":    {"set k# a", "set tmp $;rename tmp k#", false},
		"too many links":       {"set k# $", "rename k# a#;rename a# b#;rename b# c#;rename c# d#;rename d# e#;rename e# f#", false},
	} {
		for _, keys := range sizes {
			t.Run(fmt.Sprint(name, "/", keys), func(t *testing.T) {
				s := newShard(t)
				s.repeat(keys, c.base)
				s.check(1<<30, nil)
				s.repeat(keys, c.log)
				s.check(costBudget, nil)
				t.Logf("%.2f replays in %d passes", s.replays, s.passes)
				if s.replays < 1 || s.replays > 3 || c.fits && s.grew {
					t.Errorf("the work of %.2f replays; exceeded the budget: %t", s.replays, s.grew)
				}
			})
		}
	}
}

// Each pass replays most of its log before it outgrows the budget.
func TestLateGrowthCostsAtMostThreeReplays(t *testing.T) {
	s := newShard(t)
	for range 20 {
		s.repeat(100, "incr k#")
	}
	s.repeat(100, "setrange k# 60000 x")
	if s.check(costBudget, nil); s.replays > 3 {
		t.Errorf("the work of %.2f replays", s.replays)
	}
}

// Every key depends on nearly all others, so no range fits.
func TestGroupIsMergedWithoutFreeMemory(t *testing.T) {
	s := newShard(t)
	s.repeat(200, "rpush k# $ a b c d e f")
	s.check(1<<30, nil)
	s.repeat(200, randomMoves)
	s.hasMemory = func(int64) bool { return false }
	if s.check(costBudget, nil); s.replays <= 3 || s.replays > 30 {
		t.Errorf("the work of %.2f replays", s.replays)
	}
}

func TestGrowthLeavesRoomForTheLargestValue(t *testing.T) {
	const large = 10 * costBudget
	s := newShard(t)
	s.repeat(100, "set tmp $;rename tmp k#")
	s.run(0, "set", "tmp", noise(large))
	s.hasMemory = func(bytes int64) bool {
		if bytes < large {
			t.Errorf("asked for only %d bytes", bytes)
		}
		return true
	}
	if s.check(costBudget, nil); !s.grew {
		t.Error("no pass exceeded the budget")
	}
}
