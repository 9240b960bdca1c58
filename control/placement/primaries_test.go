package placement

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// The result is as even over the zones as the best of all choices of primaries.
func TestSpreadPrimariesIsOptimalForZones(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		shards := make([][]Candidate, 1+rng.IntN(8))
		for i := range shards {
			for _, h := range rng.Perm(7)[:2] {
				shards[i] = append(shards[i], Candidate{Host: fmt.Sprint(h), AZ: fmt.Sprint(h % 4)})
			}
		}
		for round := 0; ; round++ {
			failovers := SpreadPrimaries(shards)
			if len(failovers) == 0 {
				break
			} else if round > 50 {
				t.Fatalf("the failovers never end: %v", shards)
			}
			for _, f := range failovers {
				nodes := shards[f.Shard]
				nodes[0], nodes[f.To] = nodes[f.To], nodes[0]
			}
		}
		// crowding counts the pairs of primaries that share a zone.
		crowding := func(choice int) (pairs int) {
			zones := map[string]int{}
			for i, nodes := range shards {
				az := nodes[choice>>i&1].AZ
				pairs += zones[az]
				zones[az]++
			}
			return pairs
		}
		for choice := range 1 << len(shards) {
			if crowding(choice) < crowding(0) {
				t.Fatalf("%v: the choice %b is better", shards, choice)
			}
		}
	}
}
