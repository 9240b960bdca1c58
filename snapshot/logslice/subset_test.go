package logslice

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/test/histories"
	"github.com/redoubtdb/redoubt/wal"
)

// follower applies entries to a Subset, and to all of the data, from which it lends keys.
type follower struct {
	*shard
	subset *Subset
	loans  int
}

func newFollower(t *testing.T, selected Selector) *follower {
	f := &follower{shard: newShard(t), subset: NewSubset(selected, keyspace.New(keyspace.Config{}), nil)}
	t.Cleanup(f.subset.Close)
	return f
}

func (f *follower) links(effects []wal.Effect) *Links {
	l := new(Links)
	for _, effect := range effects {
		f.must(l.Add(effect))
	}
	return l
}

// apply takes the first n effects as an entry, and the rest as read ahead. It calls between after each effect.
func (f *follower) apply(effects []wal.Effect, n int, between func()) {
	f.t.Helper()
	own := f.links(effects[:n])
	f.subset.Begin(own)
	if f.subset.Missing(own) != nil {
		f.loans++
		f.must(f.subset.Borrow(f.subset.Missing(f.links(effects)), f.ks))
	}
	for _, effect := range effects[:n] {
		f.must(f.subset.Apply(effect))
		f.must(command.NewReplayer(Table(), f.ks, nil).Apply([]wal.Effect{effect}))
		between()
	}
}

// entry applies effects with "; " between them to database 0.
func (f *follower) entry(text string) {
	f.t.Helper()
	var effects []wal.Effect
	for effect := range strings.SplitSeq(text, "; ") {
		effects = append(effects, wal.Effect{Args: bytes.Fields([]byte(effect))})
	}
	f.apply(effects, len(effects), f.compare)
}

// compare requires that the Subset has exactly the held keys.
func (f *follower) compare() {
	f.t.Helper()
	for db := range histories.DBs {
		check := func(name []byte, _ keyspace.Ref) bool {
			got, _ := f.subset.ks.DB(db).KeyDigest(name)
			var want keyspace.Digest
			if f.subset.holds(Key{db, name}) {
				want, _ = f.ks.DB(db).KeyDigest(name)
			}
			if got != want {
				f.t.Fatalf("key %s in database %d is %v, want %v", name, db, got, want)
			}
			return true
		}
		f.ks.DB(db).Stored().Each(check)
		f.subset.ks.DB(db).Each(check)
	}
}

func prefix(text string) func([]byte) bool {
	return func(name []byte) bool { return bytes.HasPrefix(name, []byte(text)) }
}

func TestSubsetEqualsFullReplay(t *testing.T) {
	loans := 0
	for seed := range uint64(60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 1))
			g, primary := histories.Generator{Rand: r, Keys: 1 + r.IntN(3), OneIn: 60}, newShard(t)
			for range 1000 {
				db, args := g.Next()
				primary.run(db, args...)
			}

			one, match := []int{r.IntN(histories.DBs)}, prefix(g.Key()[:1+2*r.IntN(2)])
			f := newFollower(t, []Selector{{Match: match}, {DBs: one}, {match, one}}[seed%3])
			shed := func() {
				if r.IntN(20) == 0 {
					f.subset.Shed()
				}
			}
			for left := primary.effects; len(left) > 0; {
				n := min(1+r.IntN(30), len(left))
				f.apply(left[:min(n+r.IntN(2)*r.IntN(100), len(left))], n, shed)
				f.compare()
				left = left[n:]
			}
			loans += f.loans
		})
	}
	if loans < 100 {
		t.Errorf("only %d entries have read a key that was not held", loans)
	}
}

func TestSubsetBorrowsOnlyWhatIsRead(t *testing.T) {
	f := newFollower(t, Selector{Match: prefix("k")})
	for _, step := range []struct {
		entry       string
		loans, keys int
	}{
		{"SADD a 1; SADD b 2; SADD c 3; RPUSH kl 1 2; MSET k1 1 x 2; SUNIONSTORE d a b", 0, 2},
		{"LMOVE kl l LEFT LEFT; RENAME k1 y; COPY kl m DB 0 REPLACE; DEL x kl", 0, 0},
		{"SUNIONSTORE k a b", 1, 3},
		{"SADD a 4; SUNIONSTORE k a b", 1, 3},
		{"SUNIONSTORE a c d", 1, 2}, // a is given up
		{"SUNIONSTORE e a; RENAME e k", 2, 3},
	} {
		f.entry(step.entry)
		if keys := f.subset.ks.Len(); f.loans != step.loans || keys != step.keys {
			t.Fatalf("%s: %d loans and %d keys, want %d and %d", step.entry, f.loans, keys, step.loans, step.keys)
		}
	}
	f.entry("SADD k 5")
	f.subset.Shed()
	if keys, size := f.subset.ks.Len(), f.subset.BorrowedMemory(); keys != 1 || size != 0 {
		t.Errorf("%d keys and %d borrowed bytes after Shed", keys, size)
	}
}

func TestSubsetFlushSparesKeysThatAreBeingHandedOver(t *testing.T) {
	f := newFollower(t, Selector{Match: prefix("")})
	f.entry(`SET a 1; SET b 1; STATE.SLOTS {"shard":0,"version":1,"claims":[],"moves":[{"slots":"15495","source":1,"phase":"ready","since":1}]}; FLUSHALL`)
	if _, kept := f.subset.ks.DB(0).Lookup([]byte("a")); !kept || f.subset.ks.Len() != 1 {
		t.Errorf("%d keys are left; a is among them: %v", f.subset.ks.Len(), kept)
	}
}
