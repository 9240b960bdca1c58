package reshard

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// evenCluster has n shards, and the same weight in every slot.
func evenCluster(n int, weight int64) *Cluster {
	c := &Cluster{StartsNodes: true, Next: n}
	for i, r := range slot.Split(n) {
		c.Shards = append(c.Shards, Shard{Number: i, Slots: slot.SetOf(r)})
	}
	for s := range slot.Count {
		c.Bytes[s], c.Load[s] = weight, weight
	}
	return c
}

// randomCluster has uneven shards with gaps in their numbers, and a few very large slots.
func randomCluster(rng *rand.Rand) *Cluster {
	c := &Cluster{StartsNodes: true}
	for i := range 1 + rng.IntN(6) {
		c.Next += 1 + rng.IntN(2)
		c.Shards = append(c.Shards, Shard{Number: c.Next - 1})
		c.Shards[i].Slots.Add(i)
	}
	owner := 0
	for s := len(c.Shards); s < slot.Count; s++ {
		if rng.IntN(1000) == 0 {
			owner = rng.IntN(len(c.Shards))
		}
		c.Shards[owner].Slots.Add(s)
		c.Bytes[s], c.Load[s] = rng.Int64N(200<<10), rng.Int64N(2)
		if rng.IntN(4000) == 0 {
			c.Bytes[s], c.Load[s] = rng.Int64N(2*moveBytes), rng.Int64N(10000)
		}
	}
	return c
}

// apply plans a job, checks what holds for every job, and returns the slots of each shard after it.
func apply(t *testing.T, c *Cluster, goal Goal) (*Job, map[int]slot.Set) {
	t.Helper()
	job, err := Plan(c, goal)
	if err != nil {
		t.Fatal(err)
	}
	slots, gives, receives := map[int]slot.Set{}, map[int]bool{}, map[int]bool{}
	for _, s := range c.Shards {
		slots[s.Number] = s.Slots
	}
	for _, m := range job.Moves {
		if m.Slots.Empty() || !m.Slots.Minus(slots[m.Source]).Empty() {
			t.Fatalf("shard %d does not own the slots %s that it is to give", m.Source, m.Slots)
		}
		if n := m.Slots.Len(); n > moveSlots || n > 1 && m.Bytes > moveBytes || m.Bytes != c.Bytes.sum(m.Slots) {
			t.Fatalf("a move has %d slots and %d bytes", n, m.Bytes)
		}
		gives[m.Source], receives[m.Target] = true, true
		slots[m.Source], slots[m.Target] = slots[m.Source].Minus(m.Slots), slots[m.Target].Union(m.Slots)
	}
	for _, s := range job.Shards {
		if gives[s.Shard] && receives[s.Shard] {
			t.Fatalf("shard %d both gives and receives", s.Shard)
		}
		if got := c.share(slots[s.Shard]); got != s.After || (got.Slots == 0) != slices.Contains(job.Remove, s.Shard) {
			t.Fatalf("shard %d ends with %+v; the plan says %+v and removes %v", s.Shard, got, s.After, job.Remove)
		}
	}
	for _, n := range job.Remove {
		delete(slots, n)
	}
	return job, slots
}

// fewestMoves tries every choice of the shards that stay.
func fewestMoves(c *Cluster, n int) int {
	most := 0
	for chosen := range 1 << len(c.Shards) {
		kept, shards, larger := 0, 0, 0
		for i, s := range c.Shards {
			if chosen>>i&1 == 1 {
				kept, shards = kept+min(s.Slots.Len(), slot.Count/n), shards+1
				if s.Slots.Len() > slot.Count/n {
					larger++
				}
			}
		}
		if shards <= n {
			most = max(most, kept+min(larger, slot.Count%n))
		}
	}
	return slot.Count - most
}

func TestResizeIsEvenAndMovesTheFewestSlots(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for range 60 {
		c, n := randomCluster(rng), 1+rng.IntN(9)
		job, after := apply(t, c, Goal{Shards: n})
		if moved, _ := job.Total(); len(after) != n || moved != fewestMoves(c, n) {
			t.Fatalf("from %d to %d shards: got %d shards by moving %d slots; %d are enough", len(c.Shards), n, len(after), moved, fewestMoves(c, n))
		}
		if len(job.Add) > 0 && job.Add[0] < c.Next {
			t.Fatalf("shard number %d is reused", job.Add[0])
		}
		c.Shards = nil
		for number, slots := range after {
			if size := slots.Len(); size != slot.Count/n && size != slot.Count/n+1 {
				t.Fatalf("one of %d shards has %d slots", n, size)
			}
			c.Shards = append(c.Shards, Shard{Number: number, Slots: slots})
		}
		if again, _ := apply(t, c, Goal{Shards: n}); !again.Empty() {
			t.Fatalf("a second plan is not empty: %+v", again)
		}
	}
}

func TestResizeToTheMostShards(t *testing.T) {
	if _, after := apply(t, evenCluster(3, 1), Goal{Shards: MaxShards}); len(after) != MaxShards {
		t.Errorf("got %d shards", len(after))
	}
}

func TestRebalanceEvensOutWeights(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 2))
	for range 20 {
		c := randomCluster(rng)
		for measure, w := range map[Measure]*Weights{Memory: &c.Bytes, Load: &c.Load} {
			_, after := apply(t, c, Goal{Rebalance: measure})
			var was, is int64
			for _, s := range c.Shards {
				was, is = max(was, w.sum(s.Slots)), max(is, w.sum(after[s.Number]))
			}
			mean := w.sum(slot.All())/int64(len(c.Shards)) + 1
			if bound := mean + max(mean*tolerancePercent/100, slices.Max(w[:])); is > was || is > bound {
				t.Fatalf("by %s, the heaviest shard went from %d to %d; the mean is %d", measure, was, is, mean)
			}
		}
	}
}

func TestRebalanceMovesLittle(t *testing.T) {
	load := Goal{Rebalance: Load}
	for _, weight := range []int64{0, 7} {
		if job, _ := apply(t, evenCluster(3, weight), load); !job.Empty() {
			t.Errorf("a balanced cluster has the moves %v", job.Moves)
		}
	}
	c := evenCluster(2, 1)
	c.Load[5], c.Load[6] = 100000, 100000
	if job, _ := apply(t, c, load); len(job.Moves) != 1 || job.Moves[0].Slots.String() != "6" {
		t.Errorf("two hot slots on one shard: got %v, want one of them moved", job.Moves)
	}
	c = evenCluster(2, 0)
	c.Load[5] = 100000
	if job, _ := apply(t, c, load); !job.Empty() {
		t.Errorf("moving the only hot slot helps nothing: %v", job.Moves)
	}
	c = evenCluster(2, 10)
	for s := range c.Shards[0].Slots.Slots() {
		c.Load[s] = 15 + int64(s%11)
	}
	if _, after := apply(t, c, load); len(after[0].Ranges()) > 2 {
		t.Errorf("similar slots did not move as a range: %s", after[0])
	}
}

func TestPlanRefusals(t *testing.T) {
	for want, c := range map[string]struct {
		shards int
		change func(*Cluster)
	}{
		"shard 0 would hold 16.0 MiB": {1, func(c *Cluster) { c.Shards[0].MaxMemory = 15 << 20 }},
		"shard 2 would hold":          {3, func(c *Cluster) { c.Shards[1].MaxMemory = 1 << 20 }},
		"shard 1: an import is":       {3, func(c *Cluster) { c.Shards[1].Obstacle = "an import is running" }},
		"shard 7: too old":            {3, func(c *Cluster) { c.Spare = []Shard{{Number: 7, Obstacle: "too old"}} }},
		"shards 2 to 3 have no nodes": {4, func(c *Cluster) { c.StartsNodes = false }},
		"no shard owns slots 9":       {3, func(c *Cluster) { c.Shards[0].Slots.Remove(9) }},
		"never reused":                {4, func(c *Cluster) { c.Next = etcdfence.MaxShard }},
	} {
		cluster := evenCluster(2, 1024)
		c.change(cluster)
		if _, err := Plan(cluster, Goal{Shards: c.shards}); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a refusal with %q", err, want)
		}
	}
}

func TestFullShardMayGiveSlotsToASpareShard(t *testing.T) {
	c := evenCluster(1, 1024)
	c.StartsNodes, c.Shards[0].MaxMemory = false, 1<<20
	c.Spare, c.Next = []Shard{{Number: 4}, {Number: 5, Obstacle: "not needed"}}, 6
	if job, _ := apply(t, c, Goal{Shards: 2}); !slices.Equal(job.Add, []int{4}) {
		t.Errorf("added %v", job.Add)
	}
}
