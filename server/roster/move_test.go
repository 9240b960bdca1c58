package roster

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// Machines take each other's addresses in any order of steps, and each keeps its member throughout.
func TestMovesConverge(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		start := survey("a:voter b:voter c:learner d e").View
		v, addresses := survey("a:voter b:voter c:learner d e").View, survey("a b c d e f").Machines
		targets := slices.Clone(v.Machines)
		for i, j := range r.Perm(len(addresses))[:len(targets)] {
			targets[i].Address = addresses[j].Address
		}
		for range 300 {
			i := r.IntN(len(targets))
			switch step, err := planMove(v, targets[i]); {
			case err != nil || v.Locates(targets[i]):
			case step.raftURL == "":
				v.Machines[i] = step.record
			case slices.ContainsFunc(v.Members, func(e Member) bool { return e.RaftURL == step.raftURL }):
				t.Fatalf("seed %d: etcd refuses %+v in %+v", seed, step, v)
			default:
				v.Members[step.record.Member-1].RaftURL = step.raftURL
			}
			for _, m := range targets {
				want, _ := start.MemberOf(m)
				for _, view := range []View{v, v.Relocated(targets[i])} {
					if got, _ := view.MemberOf(m); got.ID != want.ID {
						t.Fatalf("seed %d: %s has member %d in %+v", seed, m.Name, got.ID, view)
					}
				}
			}
		}
		if !slices.Equal(v.Machines, targets) {
			t.Fatalf("seed %d: got %+v, want %+v", seed, v.Machines, targets)
		}
	}
}
