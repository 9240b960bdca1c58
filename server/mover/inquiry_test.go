package mover

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/rolemove"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
	"github.com/redoubtdb/redoubt/test/bubble"
)

func TestInquiryTellsACutLinkFromAVanishedMachine(t *testing.T) {
	for name, c := range map[string]struct {
		cut                          string // pairs of machines
		older                        bool   // b cannot forward
		answers, forwarded, vanished bool   // of c
		took                         time.Duration
	}{
		"all links work":   {answers: true, took: trialTime},
		"one link is cut":  {cut: "ac", answers: true, forwarded: true, took: timing.Tick + trialTime},
		"c is gone":        {cut: "ac bc", vanished: true, took: timing.Tick + trialTime},
		"b is too old":     {cut: "ac", older: true, took: timing.Tick + trialTime},
		"a reaches nobody": {cut: "ab ac", took: trialTime + 5*timing.Tick/2},
	} {
		bubble.Test(t, func(t *testing.T) {
			call := func(ctx context.Context, from, to string, takes time.Duration) error {
				if strings.Contains(c.cut, from+to) {
					takes = time.Hour
				}
				return backoff.Sleep(ctx, takes)
			}
			answer := rolemove.Report{Paths: rolemove.Paths{Bucket: rolemove.Works}}
			q := newInquiry(peer.Client{}, "a", []roster.Machine{{Name: "a"}, {Name: "b"}, {Name: "c"}}, peer.Inquiry{Trial: true})
			q.ping = func(ctx context.Context, m roster.Machine) error { return call(ctx, "a", m.Name, 0) }
			q.direct = func(ctx context.Context, m roster.Machine) (rolemove.Report, error) {
				return answer, call(ctx, "a", m.Name, trialTime)
			}
			q.forward = func(ctx context.Context, via, to roster.Machine) (*rolemove.Report, error) {
				switch err := call(ctx, "a", via.Name, 0); {
				case err != nil:
					return nil, err
				case c.older:
					return nil, peer.ErrUnknownRoute
				case strings.Contains(c.cut, via.Name+to.Name):
					return nil, backoff.Sleep(ctx, timing.Tick)
				}
				return new(answer), backoff.Sleep(ctx, trialTime)
			}

			began := time.Now()
			reports, vanished := q.run(t.Context())
			r, took := reports[2], time.Since(began)
			if r.Machine != "c" || (r.Bucket != "") != c.answers || r.Forwarded != c.forwarded || vanished[2] != c.vanished || took != c.took {
				t.Errorf("%s: %+v, vanished: %v, after %v", name, r, vanished[2], took)
			}
		})
	}
}
