package engine_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/test/bubble"
)

func TestIdlePrimaryExpiresKeysOnTime(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		e, _, c := primary()
		go e.ExpireLoop(t.Context())
		expect(t, c, "SET later v EX 3600", "+OK")
		for i, ttl := range []time.Duration{150 * time.Millisecond, 20150 * time.Millisecond} {
			time.Sleep(time.Minute + cadence.Until(time.Second))
			if began := time.Now(); e.Activity.Sleep(t.Context(), time.Millisecond) != nil || time.Since(began) != cadence.IdlePeriod {
				t.Error("the engine is not idle")
			}
			time.Sleep(time.Millisecond) // past the loop's round
			expect(t, c, fmt.Sprint("SET k v PX ", ttl.Milliseconds()), "+OK")
			if time.Sleep(ttl + 100*time.Millisecond); e.Publish().Expired != uint64(i+1) {
				t.Fatalf("a key with a TTL of %v was not deleted in time", ttl)
			}
		}
	})
}
