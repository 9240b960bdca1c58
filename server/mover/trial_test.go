package mover

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/server/rolemove"
	"github.com/redoubtdb/redoubt/server/timing"
	"github.com/redoubtdb/redoubt/test/bubble"
)

func TestTrialNeedsAttemptsThatAgree(t *testing.T) {
	for latency, bucket := range map[time.Duration]rolemove.Result{0: rolemove.Works, 2 * time.Second: "", time.Minute: rolemove.Fails} {
		bubble.Test(t, func(t *testing.T) {
			began := time.Now()
			got := trial{
				readBucket: func(ctx context.Context) error { return backoff.Sleep(ctx, latency) },
				dial: func(ctx context.Context, _, address string) (net.Conn, error) {
					switch early := time.Since(began) < time.Second; {
					case address == "filtered":
						<-ctx.Done()
					case address == "stalled" && early:
						time.Sleep(10 * time.Second)
					case address == "restarting" && early:
						return nil, syscall.ECONNREFUSED
					}
					conn, _ := net.Pipe()
					return conn, ctx.Err()
				},
			}.run(t.Context(), []string{"open", "filtered", "stalled", "restarting"})
			want := map[string]rolemove.Result{"open": rolemove.Works, "filtered": rolemove.Fails, "stalled": "", "restarting": ""}
			if got.Bucket != bucket || !maps.Equal(got.Ports, want) {
				t.Errorf("with a read of %v: %+v", latency, got)
			}
		})
	}
}

func TestControlPlaneWithdrawsWhileItAloneLacksTheBucket(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var cutOff atomic.Int32 // how many machines, starting with this one
		var held, complained atomic.Bool
		b := bucketRoute{
			self: "a", history: new(History), withdrawn: new(atomic.Pointer[string]), log: slog.New(slog.DiscardHandler),
			inDoubt: func() bool { return cutOff.Load() > 0 }, held: held.Load, complain: func(context.Context) { complained.Store(true) },
		}
		b.trial = func(context.Context, []string) []rolemove.Report {
			all := []rolemove.Report{{Machine: "a", Attempts: b.history.recent()}, {Machine: "b"}, {Machine: "c"}}
			for i := range all {
				if all[i].Bucket = rolemove.Works; i < int(cutOff.Load()) {
					all[i].Bucket = rolemove.Fails
				}
			}
			return all
		}
		go b.watch(t.Context()) // the bubble waits for it
		time.Sleep(timing.MeasureEvery / 2)
		for _, step := range []struct {
			name                       string
			cutOff                     int32
			trials                     time.Duration
			held, complains, withdrawn bool
		}{
			{"a brief fault", 1, 2, false, true, false},
			{"an outage", 3, 100, false, false, false},
			{"another brief fault", 1, 2, false, true, false},
			{"it lasts", 1, 100, false, true, true},
			{"just repaired", 0, 10, false, false, true},
			{"later", 0, 20, false, false, false},
			{"a second fault", 1, 3, false, true, true},
			{"turned off", 1, 1, true, false, false},
			{"a third within an hour", 1, 100, false, true, false},
		} {
			cutOff.Store(step.cutOff)
			held.Store(step.held)
			time.Sleep(step.trials * timing.MeasureEvery)
			if complains, withdrawn := complained.Swap(false), b.withdrawn.Load() != nil; complains != step.complains || withdrawn != step.withdrawn {
				t.Errorf("%s: complains: %v, withdrawn: %v", step.name, complains, withdrawn)
			}
		}
	})
}
