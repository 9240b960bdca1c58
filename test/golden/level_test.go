package golden

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// What a commit stored that brought a level, today's opens, from wherever it is. It then takes writes,
// fails over and restores.
func TestLevelsOpen(t *testing.T) {
	t.Parallel()
	for _, r := range Levels(t) {
		t.Run(r.Name, func(t *testing.T) {
			dir := t.TempDir()
			if err := Unpack(filepath.Join(r.Dir, levelDataFile), dir); err != nil {
				t.Fatal(err)
			}
			l := StartLaptop(t, testenv.Redoubt(t), dir, Ports(t), r.levelFlags()...)
			answersAsThen(t, r, levelAnswerFile, staleDatabases(t, l))
			wholeLog(t, l)
			mergeEqualsReplay(t, l, r.levelFlags()...)
			if strings.Contains(r.Read(levelFile), "] export stop ") {
				l.Run("export", "--resume-writes")
			}
			primary := takesWritesAndFailsOver(t, l)
			restoresIntoACopy(t, l, primary, r.levelFlags()...)
			l.Stop()
		})
	}
}

// staleDatabases send READONLY, because one level's data ends with the switch of an export.
func staleDatabases(t *testing.T, l *Laptop) Databases {
	readOnly := func(ctx context.Context, c *redis.Conn) error { return c.ReadOnly(ctx).Err() }
	return Connect(t, redis.Options{Addr: l.Nodes[0].Address, OnConnect: readOnly})
}

// A sharded cluster opens with every key exactly once, and its unfinished resharding can be completed.
// It then takes writes, fails over and restores.
func TestShardedLevelsOpen(t *testing.T) {
	t.Parallel()
	sharded := slices.DeleteFunc(Levels(t), func(r *Release) bool { return !r.has("sharded") })
	if len(sharded) == 0 {
		t.Fatal("no level has a sharded cluster")
	}
	for _, r := range sharded {
		t.Run(r.Name, func(t *testing.T) {
			dir := t.TempDir()
			if err := Unpack(filepath.Join(r.Dir, shardedDataFile), dir); err != nil {
				t.Fatal(err)
			}
			l := StartLaptop(t, testenv.Redoubt(t), dir, Ports(t), shardedFlags...)
			check := func(shards int) {
				t.Helper()
				s := l.Shards()
				if len(s.primaries) != shards {
					t.Fatalf("%d shards, want %d", len(s.primaries), shards)
				}
				answersAsThen(t, r, shardedAnswerFile, s)
				questions, err := s.Questions(t.Context())
				if want := strings.Count(r.Read(shardedAnswerFile), "] pexpiretime "); err != nil || countKeys(questions) != want {
					t.Errorf("the shards list %d keys, want %d: %v", countKeys(questions), want, err)
				}
			}
			testenv.Eventually(t, patience, "the interrupted move completes", func(context.Context) error {
				if at := l.resharding(); at.Slots == 0 {
					return fmt.Errorf("%+v", at)
				}
				return nil
			})
			check(3)
			l.Run("snapshot", "verify")
			mergeEqualsReplay(t, l)
			l.Run("reshard", "--resume", "--rate", "0")
			check(2)
			l.Restart("--replicas", "1")
			primary := takesWritesAndFailsOver(t, l)
			restoresInPlace(t, l, primary)
			l.Stop()
		})
	}
}

func countKeys(questions []Question) (n int) {
	for _, q := range questions {
		if q.Args[0] == "pexpiretime" {
			n++
		}
	}
	return n
}
