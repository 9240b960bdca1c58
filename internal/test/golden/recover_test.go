package golden

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// Whatever level a folder has, it takes a write, which survives a failover and the loss of etcd with all earlier data.
func TestEveryFolderContinues(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	for _, r := range append(Releases(t), Levels(t)...) {
		t.Run(r.Name, func(t *testing.T) {
			data, answers := dataFile, devFile
			if r.IsLevel() {
				data, answers = levelDataFile, levelAnswerFile
			}
			dir := t.TempDir()
			if err := Unpack(filepath.Join(r.Dir, data), dir); err != nil {
				t.Fatal(err)
			}
			flags := r.levelFlags("--replicas", "1", "--segment-age", "50ms")
			l := StartLaptop(t, testenv.Redoubt(t), dir, MovePorts(t, dir), flags...)
			resumed := r.Name == exportedLevel
			onPrimary(t, l, func(ctx context.Context, db *redis.Client) error {
				if resumed {
					if err := db.Do(ctx, "EXPORT", "RESUME", "FORCE").Err(); err != nil {
						return err
					}
				}
				return db.Set(ctx, "continued", 1, 0).Err()
			})
			l.Run("failover")
			onPrimary(t, l, func(ctx context.Context, db *redis.Client) error {
				return db.Rename(ctx, "continued", "failed over").Err()
			})
			l.Sealed()
			wholeLog(t, l)
			l.Stop()

			if err := os.RemoveAll(filepath.Join(dir, "etcd")); err != nil {
				t.Fatal(err)
			}
			l = StartLaptop(t, testenv.Redoubt(t), dir, Ports(t), r.levelFlags("--recover")...)
			onPrimary(t, l, func(ctx context.Context, db *redis.Client) error { return db.GetDel(ctx, "failed over").Err() })
			if !resumed { // its answers describe the stop of writes
				answersAsThen(t, r, answers, l.Databases())
			}
			l.Stop()
		})
	}
}

// exportedLevel is the folder whose data ends with the switch of an export.
const exportedLevel = "78e9660"

// onPrimary tries a write on each node, until one accepts it.
func onPrimary(t *testing.T, l *Laptop, write func(context.Context, *redis.Client) error) {
	t.Helper()
	var nodes []*redis.Client
	for _, n := range l.Nodes {
		nodes = append(nodes, Connect(t, redis.Options{Addr: n.Address})(0))
	}
	testenv.Eventually(t, patience, "a write", func(ctx context.Context) (err error) {
		for _, db := range nodes {
			if err = write(ctx, db); err == nil {
				break
			}
		}
		return err
	})
}
