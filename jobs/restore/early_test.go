package restore

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// runAhead lets all nodes run for a while with a clock that is two hours ahead. They outvote the bucket.
func (s *shard) runAhead() {
	for _, n := range s.Nodes {
		n.Kill()
		n.ShiftClock(2 * time.Hour)
	}
	s.StartAll()
	s.must(s.AwaitHealthy(s.t.Context()))
	time.Sleep(time.Second)
	for _, n := range s.Nodes {
		n.ShiftClock(0)
	}
	time.Sleep(5 * time.Second)
}

func TestKeysThatExpiredEarly(t *testing.T) {
	for _, point := range []string{"time", "entry"} {
		t.Run(point, func(t *testing.T) {
			inShard(t, func(t *testing.T, s *shard) {
				s.do("SET session 1 EX 3600", "SET due 1 EX 5", "SET renewed 1 EX 3600", "SET deleted 1", "SET unselected 1 EX 3600")
				for _, hash := range []string{"part", "edited", "whole"} {
					s.do("HSET "+hash+" a 1 b 2", "HEXPIRE "+hash+" 3600 FIELDS 1 a")
				}
				s.do("HEXPIRE whole 3600 FIELDS 1 b")
				keyTime, fieldTime := s.do("PEXPIRETIME session").Int(), s.do("HPEXPIRETIME part FIELDS 1 a").At(0).Int()
				time.Sleep(10 * time.Millisecond)
				request := Request{At: time.Now(), Match: []string{"[^u]*"}}
				if point == "entry" { // the next one is dated in the future
					request.At, request.AtSeq = time.Time{}, s.tail()
				}
				s.runAhead()
				s.expect("EXISTS session whole", "0")
				s.do("SET renewed 2", "HSET edited b 3", "DEL deleted")

				p := s.plan(request)
				if m := p.Summary; m.Create.Count != 3 || m.Overwrite.Count != 1 || m.ExpiredEarly.Count != 3 || m.Changed.Count != 2 {
					t.Fatalf("the plan is %+v", m)
				}
				_, advice, _ := strings.Cut(strings.Join(p.Summary.Notes, " "), "last values, use --at-seq ")
				advised := Request{Match: request.Match}
				_, err := fmt.Sscanf(advice, "%d", &advised.AtSeq)
				s.must(err)
				if m := s.plan(advised).Summary; m.ExpiredEarly.Count != 3 || len(m.Notes) > 0 {
					t.Errorf("the plan for the advised entry is %+v", m)
				}

				again, err := s.Replan(t.Context(), p.Summary.Basis, nil)
				s.must(err)
				defer again.Close()
				_, err = again.Apply(t.Context(), nil)
				s.must(err)
				if s.do("PEXPIRETIME session").Int() != keyTime || s.do("HPEXPIRETIME part FIELDS 1 a").At(0).Int() != fieldTime {
					t.Error("the expiry times differ")
				}
				s.expect("HLEN whole", "2")
				s.expect("HGET edited b", "3")
				s.expect("GET renewed", "2")
				s.expect("EXISTS due unselected", "0")
				if m := s.plan(request).Summary; !m.Empty() || m.ExpiredEarly.Count != 0 {
					t.Errorf("a second plan is %+v", m)
				}
			})
		})
	}
}
