package golden

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/dev/objectserver"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// asker is one server or a sharded cluster.
type asker interface {
	Ask(context.Context, []Question) ([]Exchange, error)
}

// answersAsThen puts the questions of a release again.
func answersAsThen(t *testing.T, r *Release, file string, d asker) {
	t.Helper()
	then, err := ParseTranscript(r.Read(file))
	if err != nil {
		t.Fatal(err)
	}
	questions := make([]Question, len(then))
	for i, x := range then {
		questions[i] = x.Question
	}
	now, err := d.Ask(t.Context(), questions)
	if err != nil {
		t.Fatal(err)
	}
	const shown = 10
	wrong := 0
	for i := range then {
		if sameAnswer(then[i].Answer, now[i].Answer) {
			continue
		}
		if wrong++; wrong <= shown {
			t.Errorf("%s: %v\nwas answered\n%s\nand now\n%s", file, questions[i], then[i].Answer, now[i].Answer)
		}
	}
	if wrong > shown {
		t.Errorf("%s: %d of %d answers are different", file, wrong, len(then))
	}
}

// sameAnswer tells whether an answer is what it was. Up to Redis 7.0, and so in the first releases, doubles were
// printed with up to 17 digits, 0.10000000000000001 for 0.1; since 7.2 with as many as they need.
func sameAnswer(then, now string) bool {
	was, is := strings.Split(then, "\n"), strings.Split(now, "\n")
	return slices.EqualFunc(was, is, func(was, is string) bool { return was == is || len(was) > len(is) && sameDouble(was, is) })
}

// sameDouble compares lines like `4) "0.1"`.
func sameDouble(was, is string) bool {
	var values [2]float64
	var places [2]string
	for i, line := range []string{was, is} {
		place, text, _ := strings.Cut(line, `"`)
		v, err := strconv.ParseFloat(strings.TrimSuffix(text, `"`), 64)
		if err != nil {
			return false
		}
		places[i], values[i] = place, v
	}
	return places[0] == places[1] && values[0] == values[1]
}

func TestSameAnswer(t *testing.T) {
	for _, c := range []struct {
		then, now string
		same      bool
	}{
		{"1) \"a\"\n2) \"0.10000000000000001\"", "1) \"a\"\n2) \"0.1\"", true},
		{`"0.10000000000000001"`, `"0.2"`, false},
		{`1) "0.10000000000000001"`, `2) "0.1"`, false},
		{`"0.1"`, `"0.10000000000000001"`, false},
		{`"abc"`, `"ab"`, false},
		{"a\nb", "a", false},
	} {
		if got := sameAnswer(c.then, c.now); got != c.same {
			t.Errorf("%q, then %q: %v", c.then, c.now, got)
		}
	}
}

// serves waits until a server does.
func serves(t *testing.T, d Databases) {
	t.Helper()
	testenv.Eventually(t, patience, "a primary", func(ctx context.Context) error {
		role, err := d(0).Do(ctx, "role").Slice()
		if err == nil && fmt.Sprint(role[0]) != "master" {
			err = fmt.Errorf("it is %v", role[0])
		}
		return err
	})
}

// hasResources compares what the API lists with what it listed then.
func hasResources(t *testing.T, r *Release, l *Laptop) {
	t.Helper()
	var was any
	if err := json.Unmarshal([]byte(r.Read(resourcesFile)), &was); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, patience, "the resources are as they were", func(context.Context) error {
		var is any
		if err := json.Unmarshal([]byte(l.Resources()), &is); err != nil {
			return err
		}
		// The ports of today's machine are others, and retention moves the earliest restorable moment.
		all := Missing(was, is, func(path string) bool {
			return strings.Contains(path, ".status.") && (strings.HasSuffix(path, ".port") || strings.HasSuffix(path, ".restorable_from"))
		})
		if len(all) > 0 {
			return errors.New(strings.Join(all, "\n"))
		}
		return nil
	})
	for _, path := range []string{"/v1/operations", "/v1/events", "/v1/tokens"} { // these go with time
		if code, answer := l.API("GET", path, ""); code != 200 {
			t.Errorf("GET %s: %d %s", path, code, answer)
		}
	}
}

// What a released dev has left in its folder, today's opens: its data, the clusters that
// its control plane runs, and their data. All of it takes writes, fails over and restores.
func TestDataOpens(t *testing.T) {
	t.Parallel()
	for _, r := range Releases(t) {
		t.Run(r.Name, func(t *testing.T) {
			l := r.Start(t, testenv.Redoubt(t))
			shop := l.Cluster(Cluster, User, Password)
			answersAsThen(t, r, devFile, l.Databases())
			hasResources(t, r, l)
			serves(t, shop)
			answersAsThen(t, r, clusterFile, shop)
			wholeLog(t, l)

			l.Restart("--segment-age", "50ms")
			shop = l.Cluster(Cluster, User, Password)
			serves(t, shop)
			for what, d := range map[string]Databases{"dev": l.Databases(), Cluster: shop} {
				if err := errors.Join(
					d(0).Append(t.Context(), "greeting", appended).Err(),
					d(0).XAdd(t.Context(), &redis.XAddArgs{Stream: "events", Values: []string{"type", "new"}}).Err(),
					d(0).HSet(t.Context(), "large:hash", "new", "field").Err(),
				); err != nil {
					t.Errorf("writes to %s: %v", what, err)
				}
			}
			mergeEqualsReplay(t, l)
			wholeLog(t, l)
			if out := l.Run("snapshot", "verify"); !strings.Contains(out, "golden: ok") || !strings.Contains(out, "today: ok") {
				t.Errorf("snapshot verify:\n%s", out)
			}
			primary := takesWritesAndFailsOver(t, l)
			restoresIntoACopy(t, l, primary)
			managedFailsOverAndRestores(t, l)
			l.Stop()
		})
	}
}

// mergeEqualsReplay creates the snapshot "today" from the stored snapshots and log, and compares it with a full replay.
func mergeEqualsReplay(t *testing.T, l *Laptop, keyFlags ...string) {
	t.Helper()
	l.Run(append([]string{"snapshot", "create", "--name", "today"}, keyFlags...)...)
	if out := l.Run(append([]string{"snapshot", "verify", "--replay", "today"}, keyFlags...)...); !strings.Contains(out, "the same from") {
		t.Errorf("snapshot verify --replay:\n%s", out)
	}
}

func wholeLog(t *testing.T, l *Laptop) {
	t.Helper()
	if out := l.Run("wal", "verify"); !strings.Contains(out, "The log is whole") {
		t.Errorf("wal verify:\n%s", out)
	}
}

// The segments of a release alone, without its etcd and its snapshots, give what was
// sealed: every kind of write, from the first entry on.
func TestSegmentsOpen(t *testing.T) {
	for _, r := range Releases(t) {
		t.Run(r.Name, func(t *testing.T) {
			l := r.Recover(t, testenv.Redoubt(t))
			answersAsThen(t, r, recoveredFile, l.Databases())
			wholeLog(t, l)
			l.Stop()
		})
	}
}

// A node of today takes over a shard that a release's node has left in etcd and object
// storage, as in a rolling upgrade.
func TestNodeTakesOver(t *testing.T) {
	for _, r := range Releases(t) {
		t.Run(r.Name, func(t *testing.T) {
			dir, addr := t.TempDir(), testenv.FreeAddr(t)
			if err := Unpack(filepath.Join(r.Dir, dataFile), dir); err != nil {
				t.Fatal(err)
			}
			etcd := OpenEtcd(t, dir)
			s3, err := objectserver.Start(t.Context(), objectserver.Config{Dir: filepath.Join(dir, "s3"), Bucket: "redoubt", Addr: "127.0.0.1:0", AccessKey: "test", SecretKey: "test"})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { s3.Close() })
			node := testenv.Start(t, testenv.Command{
				Name: "node", Path: testenv.Redoubt(t), Forbid: testenv.RedoubtForbid,
				Args: []string{
					"node", "--cluster", "dev", "--node-id", "new", "--az", "a", "--etcd", etcd.URL, "--listen", addr, "--enable-debug-command", "local",
					"--store", "s3://redoubt", "--store-endpoint", s3.URL(), "--store-path-style", "--region", "us-east-1",
				},
				Env: append([]string{"AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test"}, environment...),
			})
			d := Connect(t, redis.Options{Addr: addr})
			serves(t, d)
			answersAsThen(t, r, devFile, d)
			if code := node.Terminate(patience); code != 0 {
				t.Errorf("the node ends with exit code %d", code)
			}
		})
	}
}
