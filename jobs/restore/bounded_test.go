package restore

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// tinyBudget makes a few keys take the paths of gigabytes: partitions, sorted runs, and tables that overflow.
const tinyBudget = 1 << 10

func spoolsIn(t *testing.T, dir string) (n int) {
	err := filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && strings.HasPrefix(e.Name(), "spool-") {
			n++
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func TestRestoreOfMoreThanTheBudget(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		const keys = 400
		s.budget, s.batchKeys, s.TempDir = 4*tinyBudget, 50, t.TempDir()
		random := rand.New(rand.NewPCG(1, 1))
		var fill, grow, rewrite []string
		for _, i := range random.Perm(keys) {
			var value strings.Builder
			for range 30 {
				fmt.Fprintf(&value, "%x", random.Uint64())
			}
			fill = append(fill, fmt.Sprintf("RPUSH k%03d %s", i, &value))
			if i%3 == 0 {
				grow = append(grow, fmt.Sprintf("RPUSH k%03d more", i))
			}
			if i%2 == 0 {
				rewrite = append(rewrite, fmt.Sprintf("SET k%03d new", i), fmt.Sprintf("DEL k%03d", i))
			}
		}
		s.do(fill...)
		s.snapshot()
		s.do(grow...)
		want := replay(t, s.entries(), func(uint64, int) bool { return true })
		s.do("FLUSHALL", "SET new 1") // deleted first, although it sorts last

		p := s.plan(Request{BeforeFlush: true, Mode: Exact})
		if spoolsIn(t, s.TempDir) == 0 {
			t.Error("the plan is in memory")
		}
		// These writes overflow the table of recent keys several times. Only the log shows them.
		s.do(rewrite...)
		result, err := p.Apply(t.Context(), nil)
		if err != nil || result.Created != keys/2 || result.Skipped != keys/2 || result.Deleted != 1 {
			t.Fatalf("got %+v, %v", result, err)
		}
		for i := 0; i < keys; i += 2 {
			want.DB(0).Delete(fmt.Appendf(nil, "k%03d", i))
		}
		s.expect("DEBUG DIGEST", fmt.Sprintf("%x", want.RedisDigest()))

		p.Close()
		if left, err := os.ReadDir(s.TempDir); err != nil || len(left) > 0 {
			t.Errorf("the plan has left %v, %v", left, err)
		}
	})
}

func TestSmallRestoreNeedsNoDisk(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		s.TempDir = filepath.Join(t.TempDir(), "missing")
		s.do("SET small 1", "SET other "+strings.Repeat("x", 200<<10), "FLUSHALL")
		s.restore(Request{BeforeFlush: true, Match: []string{"small"}})
		s.expect("GET small", "1")
	})
}

// The rebuilding leaves out other keys, and begins at a flush, only where the selected keys do not depend on them.
func TestKeysThatCameFromUnselectedOnes(t *testing.T) {
	for name, c := range map[string]struct{ before, since []string }{
		"renamed":                   {[]string{"RENAME source via", "RENAME via k"}, []string{"DEL k"}},
		"swapped":                   {[]string{"SELECT 1", "SADD k x", "SWAPDB 0 1"}, []string{"DEL k"}},
		"renamed after a FLUSHALL":  {[]string{"SADD k x"}, []string{"FLUSHALL", "SADD source x", "RENAME source k"}},
		"copied in after a FLUSHDB": {[]string{"SADD k x", "MOVE source 1"}, []string{"FLUSHDB", "SELECT 1", "COPY source k DB 0"}},
		"flushed in a transaction":  {[]string{"SADD k x"}, []string{"MULTI", "SADD k y", "FLUSHDB", "SADD k x", "EXEC"}},
	} {
		t.Run(name, func(t *testing.T) {
			inShard(t, func(t *testing.T, s *shard) {
				s.do("SADD source x")
				s.snapshot()
				s.do(c.before...)
				request := Request{AtSeq: s.tail(), Match: []string{"k"}, DBs: []int{0}, Mode: Exact}
				s.do(c.since...)
				missing := 1 - int(s.do("EXISTS k").Int())
				if result := s.restore(request); result.Steps != missing || result.Created != missing {
					t.Errorf("got %+v", result)
				}
				s.expect("SCARD k", "1")
			})
		})
	}
}

// A FLUSHDB says nothing about the present keys of another database.
func TestFlushOfOneOfTwoChangedDatabases(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		s.do("SET flushed 1", "SELECT 1", "SET changed 1")
		request := Request{AtSeq: s.tail()}
		s.do("SELECT 1", "SET changed 2", "SELECT 0", "FLUSHDB")
		if m := s.plan(request).Summary; m.Create.Count != 1 || m.Changed.Count != 1 {
			t.Errorf("the plan is %+v", m)
		}
	})
}

// The checksum is what release a8fce822 printed for this history.
func TestRestoreThatAnEarlierReleaseBeganResumes(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		s.budget = tinyBudget
		s.do("MSET b 1 a 1 ab 1 B 1 same 1 changed 1", "SELECT 10", "SADD a x", "SELECT 2", "RPUSH z x")
		point := s.tail()
		want := s.do("DEBUG DIGEST").String()
		s.do("DEL b a ab B", "SET changed 2", "SET zz 1", "SELECT 10", "FLUSHDB", "SELECT 2", "RENAME z added")
		basis := `{"id":"old","request":{"at_seq":%[1]d,"mode":"exact"},"seq":%[1]d,"time":"2000-01-01T00:00:00Z",` +
			`"position":%[2]d,"planned":"2000-01-01T00:00:00Z","checksum":"ee88e8529e5e73f2df6b76024be91108"}`
		s.do("LIVERESTORE BEGIN old 9 " + fmt.Sprintf(basis, point, s.tail()))
		l := s.client()
		defer l.close()
		s.must(l.connect(t.Context()))
		_, err := l.conn.All([]string{"LIVERESTORE", "WATCH", "0", "zz"}, []string{"LIVERESTORE", "APPLY", "old", "0", "DELETE", "0", "zz", "0", ""})
		s.must(err)

		p, err := s.Resume(t.Context(), nil)
		s.must(err)
		defer p.Close()
		result, err := p.Apply(t.Context(), nil)
		if err != nil || result.Created != 6 || result.Overwritten != 1 || result.Deleted != 2 {
			t.Errorf("got %+v, %v", result, err)
		}
		s.expect("DEBUG DIGEST", want)
	})
}

func TestKeyTable(t *testing.T) {
	const keys = 20_000
	var table keyTable
	for i := range keys {
		name := []byte(strconv.Itoa(i))
		if !table.set(i%2, name, true) || table.set(i%2, name, i%3 == 0) {
			t.Fatalf("key %d is new not exactly once", i)
		}
	}
	for i := range keys {
		name := []byte(strconv.Itoa(i))
		if flag, known := table.get(i%2, name); !known || flag != (i%3 == 0) || table.has(1-i%2, name) {
			t.Fatalf("key %d: flag %v, known %v", i, flag, known)
		}
	}
}
