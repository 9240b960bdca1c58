package migration

import (
	"bytes"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/slot"
)

func (presence) Comparison(*Move) (Comparison, bool) { return Comparison{}, true }

// fence takes a move of slot 0 from shard 0 to shard 1, which runs an older version, up to the fence.
func fence(keys presence) (source, target *State, v *View) {
	source, target = Initial(0, slot.All()), Initial(1, slot.Set{})
	v = &View{Requests: []Request{request("m", 0, 0, 1)}, Keys: keys, Overdue: func(*Move) bool { return false }}
	source = source.Next(v)
	target = target.Next(&View{Peers: map[int]*State{0: source}})
	m := &target.Records[0]
	target = target.Copied(m, Position{Seq: 1}).Reached(m, Copying, keys)
	target.Records[0].Comparison = Comparison{}
	v.Peers = map[int]*State{1: target}
	return source.Next(v), target, v
}

func TestSourceReleasesOnlyAnEqualCopy(t *testing.T) {
	for copied, want := range map[presence]Phase{{true}: Released, {}: Aborted} {
		source, target, v := fence(presence{true})
		v.Peers[1] = target.Reached(&target.Records[0], Fenced, copied)
		if m := source.Next(v).Records[0]; m.Phase != want || m.Retry {
			t.Errorf("with keys %v: got %s (%+v), want %s", copied, m.Phase, m.Failure, want)
		}
	}
}

func TestSourceFencesOnlyAfterItHasAcknowledgedTheTarget(t *testing.T) {
	_, target, v := fence(presence{})
	source := Initial(0, slot.All()).Next(&View{Requests: v.Requests})
	v.Peers[1] = target.FirstUnder(9)
	if next := source.Next(v); next.Has(Fenced) || next.Seen[1] != 9 {
		t.Errorf("got %s", next.Encode())
	}
}

func TestSourceStopsTryingAfterMaxAttempts(t *testing.T) {
	s, r := Initial(0, slot.All()), request("m", 0, 0, 1)
	for range 2 * MaxAttempts {
		v := &View{Requests: []Request{r}}
		next := s.Next(v)
		if next == nil {
			break
		}
		s = next.Flushed()
		r.Status = s.Report(&r, v)
		s = s.Next(&View{Requests: []Request{r}})
	}
	if st := r.Status; st.Stage != StageAborted || st.Attempts != MaxAttempts || !strings.Contains(st.Reason, "flushed") {
		t.Errorf("got %+v", st)
	}
}

// After etcd is restored from a backup, a shard whose segments show nothing later continues without a recovery.
func TestRecoveredShardSettlesWithOneThatHasLostEntriesUnnoticed(t *testing.T) {
	fenced, caughtUp, v := fence(presence{})
	ready := caughtUp.Reached(&caughtUp.Records[0], Fenced, presence{})
	v.Peers[1] = ready
	released := fenced.Next(v)
	acquired := ready.Next(&View{Peers: map[int]*State{0: released}})
	for name, test := range map[string]struct {
		states [2]*State
		owner  int
	}{
		"the target has lost them": {[2]*State{released.Under(9), caughtUp}, 0},
		"the source has lost them": {[2]*State{Initial(0, slot.All()), acquired.Under(9)}, 1},
	} {
		s := test.states
		for range 10 {
			for i := range s {
				if next := s[i].Next(&View{Peers: map[int]*State{1 - i: s[1-i]}, Shards: []int{0, 1}, Keys: presence{}}); next != nil {
					s[i] = next
				}
			}
		}
		if s[test.owner].Access(0) != Serve || s[1-test.owner].Access(0) != Elsewhere {
			t.Errorf("%s:\n%s\n%s", name, s[0].Encode(), s[1].Encode())
		}
	}
}

func FuzzParse(f *testing.F) {
	source, target, _ := fence(presence{})
	f.Add(source.Under(7).Encode())
	f.Add(target.Encode())
	f.Fuzz(func(t *testing.T, text []byte) {
		s, err := Parse(text)
		if err != nil {
			return
		}
		again, err := Parse(s.Encode())
		if err != nil || !bytes.Equal(again.Encode(), s.Encode()) || *again.derived != *s.derived {
			t.Errorf("%s changes when it is stored again: %v", text, err)
		}
	})
}
