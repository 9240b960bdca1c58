package golden

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// Whatever level a folder has, it takes a write, which survives a failover and the loss of etcd with all earlier data.
func TestEveryFolderContinues(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	for _, r := range append(Releases(t), Levels(t)...) {
		t.Run(r.Name, func(t *testing.T) {
			data := dataFile
			if r.IsLevel() {
				data = levelDataFile
			}
			dir := t.TempDir()
			if err := Unpack(filepath.Join(r.Dir, data), dir); err != nil {
				t.Fatal(err)
			}
			firstPort := Ports(t)
			if !r.IsLevel() { // it has a managed cluster too
				firstPort = MovePorts(t, dir)
			}
			l := StartLaptop(t, testenv.Redoubt(t), dir, firstPort, r.levelFlags("--replicas", "1", "--segment-age", "50ms")...)
			var before string
			onPrimary(t, l, func(ctx context.Context, db *redis.Client) error {
				if r.Name == exportedLevel {
					if err := db.Do(ctx, "EXPORT", "RESUME", "FORCE").Err(); err != nil {
						return err
					}
				}
				if err := db.Del(ctx, "continued").Err(); err != nil { // a replica refuses it
					return err
				}
				before = digestOnPrimary(t, db)
				return db.Set(ctx, "continued", 1, 0).Err()
			})
			testenv.Eventually(t, patience, "a failover, once the replica has loaded", func(context.Context) error {
				if out, code := l.Try("failover"); code != 0 {
					return errors.New(out)
				}
				return nil
			})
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
			if after := digestOnPrimary(t, l.Databases()(0)); after != before {
				t.Errorf("the digest is %s, and was %s", after, before)
			}
			l.Stop()
		})
	}
}

// exportedLevel is the folder whose data ends with the switch of an export.
const exportedLevel = "78e9660"

func digestOnPrimary(t *testing.T, db *redis.Client) string {
	t.Helper()
	sum, err := db.Do(t.Context(), "DEBUG", "DIGEST").Text()
	if err != nil {
		t.Fatal(err)
	}
	return sum
}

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
