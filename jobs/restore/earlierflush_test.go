package restore

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// adviceForEarlierFlush returns the flags in a plan's note about an earlier flush, from the value of --at-seq on.
func adviceForEarlierFlush(p *Plan) string {
	_, advice, _ := strings.Cut(strings.Join(p.Summary.Notes, "\n"), "To undo it, use --at-seq ")
	advice, _, _ = strings.Cut(advice, " instead of")
	return advice
}

func TestPlanNamesAnEarlierFlush(t *testing.T) {
	for name, entries := range map[string][][]string{
		"in the same entry": {{"SET a 1", "FLUSHALL", "SET b 1", "FLUSHALL", "SET c 1", "FLUSHALL"}},
		"in other entries":  {{"SET a 1"}, {"FLUSHALL"}, {"SET b 1", "FLUSHDB"}, {"SET c 1", "FLUSHALL"}},
	} {
		t.Run(name, func(t *testing.T) {
			inShard(t, func(t *testing.T, s *shard) {
				for _, commands := range entries {
					s.do(commands...)
					time.Sleep(time.Minute)
				}

				seq, units, _ := strings.Cut(adviceForEarlierFlush(s.plan(Request{BeforeFlush: true})), " --at-units ")
				var advised Request
				_, err := fmt.Sscan(seq+" "+units+" 0", &advised.AtSeq, &advised.AtUnits)
				s.must(err)
				s.restore(advised)
				s.expect("GET a", "1")
				s.expect("DBSIZE", "1")
			})
		})
	}
}

func TestPlanIsSilentAboutUnrelatedFlushes(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		expectNone := func(why string, dbs ...int) {
			t.Helper()
			if notes := s.plan(Request{BeforeFlush: true, DBs: dbs}).Summary.Notes; len(notes) > 0 {
				t.Errorf("%s: the notes are %q", why, notes)
			}
		}
		s.do("SET a 1", "FLUSHALL")
		expectNone("one flush")

		time.Sleep(lookbackTime + time.Second)
		s.do("SELECT 1", "SET a 1", "FLUSHDB", "SELECT 0")
		expectNone("an old flush")

		s.do("SET a 1", "FLUSHDB")
		expectNone("a flush of another database", 0)

		value := strings.Repeat("x", 1<<20)
		for range lookbackBytes>>20 + 1 {
			s.do("SET a " + value)
		}
		s.do("FLUSHALL")
		expectNone("a flush before much log")
	})
}

func TestPlanNamesAnEarlierFlushOfAllShards(t *testing.T) {
	inTwoShards(t, func(t *testing.T, c *cluster) {
		for range 2 {
			c.do(1, "SADD a 1", "FLUSHALL")
			time.Sleep(time.Second)
			c.do(0, "SADD b 1", "FLUSHALL")
			time.Sleep(time.Minute)
		}

		advised, err := ParsePoints(adviceForEarlierFlush(c.plan(Request{BeforeFlush: true})))
		c.must(err)
		c.restore(Request{AtShards: advised})
		c.expect(fourKeys)
	})
}
