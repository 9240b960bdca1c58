package restore

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/sim"
)

func TestRestoreCreatesMissingIndexes(t *testing.T) {
	for name, c := range map[string]struct {
		request               Request
		beforePlan, afterPlan []string
		user                  string
		want, note            string
		err                   error
	}{
		"all keys":          {want: "a b alias"},
		"no key is missing": {beforePlan: []string{"HSET k f v"}, want: "a b alias"},
		"some keys":         {request: Request{Match: Patterns{"k"}}, note: `["a" "b" "alias"] are missing`},
		"another database":  {request: Request{DBs: []int{1}}},
		"redefined":         {beforePlan: []string{"FT.CREATE a SCHEMA g TEXT"}, want: "a b alias", note: `["a"] have been redefined`},
		"deleted library":   {beforePlan: []string{"FUNCTION FLUSH"}, want: "a b alias", note: `libraries ["lib"]`},
		"created later":     {afterPlan: []string{"FT.CREATE a SCHEMA g TEXT"}, want: "a b alias"},
		"dropped later":     {afterPlan: []string{"FT.CREATE a SCHEMA g TEXT", "FT.DROPINDEX a"}, want: "b"},
		"flushed later":     {afterPlan: []string{"SET x 1", "FLUSHALL"}},
		"denied":            {user: "app", err: ErrIndexRefused},
	} {
		t.Run(name, func(t *testing.T) {
			inShard(t, func(t *testing.T, s *shard) {
				s.do("FT.CREATE a SCHEMA f TAG", "FT.ALIASADD alias a", "HSET k f v", "ACL SETUSER app on nopass ~* +liverestore +restore")
				_, err := s.leader().Do(t.Context(), "FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() end)")
				s.must(err)
				s.snapshot()
				s.do(append([]string{"FT.CREATE b SCHEMA f TEXT", "FLUSHALL"}, c.beforePlan...)...)
				c.request.BeforeFlush, s.primary.User = true, c.user
				p := s.plan(c.request)
				if notes := strings.Join(p.Summary.Notes, "\n"); !strings.Contains(notes, c.note) || c.note == "" && notes != "" {
					t.Errorf("the notes are %q, want %q", notes, c.note)
				}
				s.do(append(c.afterPlan, "PING")...)
				result, err := p.Apply(t.Context(), nil)
				wantError(t, err, c.err)
				got := slices.DeleteFunc([]string{"a", "b", "alias"}, func(name string) bool {
					_, err := s.leader().Do(t.Context(), "FT.INFO", name)
					return err != nil
				})
				if strings.Join(got, " ") != c.want || result.State != Finished {
					t.Errorf("the restore is %s with the indexes %q, want %q", result.State, got, c.want)
				}
			})
		})
	}
}

func TestIndexWithSkipInitialScanIsRestoredOverItsKeys(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		s.do("FT.CREATE idx PREFIX 2 k SKIPINITIALSCAN SKIPINITIALSCAN SCHEMA f TAG", "HSET k1 f v", "FLUSHALL", "HSET k2 f v")
		s.restore(Request{BeforeFlush: true})
		if n := s.do("FT.SEARCH idx @f:{v}").At(0).Int(); n != 2 {
			t.Errorf("the search finds %d keys", n)
		}
	})
}

func TestIndexesAreRestoredOnAShardWithoutKeys(t *testing.T) {
	inCluster(t, sim.ShardedOptions{Shards: 2, Nodes: 1}, func(t *testing.T, c *cluster) {
		c.do(1, "FT.CREATE idx SCHEMA f TAG", "HSET {a}k f v")
		c.flushAll()
		c.restore(Request{BeforeFlush: true})
		if n := c.do(1, "FT.SEARCH idx @f:{v}").At(0).Int(); n != 1 {
			t.Errorf("the search finds %d keys", n)
		}
	})
}

func TestRestoreCountsIndexMemory(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		commands := []string{"FT.CREATE idx SCHEMA f TEXT"}
		for key := range 300 {
			text := ""
			for word := range 100 {
				text += fmt.Sprint("w", key*100+word, ",")
			}
			commands = append(commands, fmt.Sprint("HSET k", key, " f ", text))
		}
		s.do(append(commands, "FLUSHALL", "SET bystander 1", "CONFIG SET maxmemory 2mb maxmemory-policy allkeys-lru")...)
		result, err := s.plan(Request{BeforeFlush: true}).Apply(t.Context(), nil)
		wantError(t, err, ErrMemory)
		if keys := s.do("DBSIZE").Int(); result.Created == 0 || keys != int64(result.Created)+1 {
			t.Errorf("%d keys are left after %d were restored", keys, result.Created)
		}
	})
}

func TestRestoreSkipsAFailedIndex(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		var text strings.Builder
		for word := range 20_000 {
			fmt.Fprint(&text, "w", word, ",")
		}
		s.do("CONFIG SET maxmemory 2mb", "HSET k f "+text.String(), "FT.CREATE idx SCHEMA f TEXT", "FT.ALIASADD alias idx", "FLUSHALL")
		p := s.plan(Request{BeforeFlush: true})
		result, err := p.Apply(t.Context(), nil)
		if s.must(err); result.Created != 1 || len(p.Summary.Indexes) > 0 || !strings.Contains(fmt.Sprint(p.Summary.Notes), `["idx"] had failed`) {
			t.Errorf("restored %d keys and the indexes %q, with the notes %q", result.Created, p.Summary.Indexes, p.Summary.Notes)
		}
	})
}
