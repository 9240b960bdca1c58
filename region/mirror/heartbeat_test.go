package mirror

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/s3segments/rolling"
)

func TestEarlierReleaseCannotMistakeAMovedHeartbeat(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		c := a.copier(b)
		for range rolling.WritesPerKey + 30 {
			time.Sleep(heartbeatEvery)
			must(t, c.reporter.beat(t.Context()))
		}
		if beat, err := ReadHeartbeat(t.Context(), b.Store); err != nil || time.Since(beat.Reported) >= heartbeatEvery {
			t.Errorf("the heartbeat is %+v: %v", beat, err)
		}
		if err := json.Unmarshal(b.get(heartbeatKey), new(Heartbeat)); err == nil || !strings.Contains(err.Error(), "newer version") {
			t.Errorf("an earlier release gets %v", err)
		}
	})
}

func TestNewDestinationIsChecked(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		cfg := a.config(b)
		cfg.CheckStore = true
		b.far.intercept(func(r *http.Request) error {
			r.Header.Del("If-None-Match")
			return nil
		})
		wantError(t, New(cfg).Check(t.Context()), s3segments.ErrNoConditions)
		if wantError(t, New(cfg).Once(t.Context()), s3segments.ErrNoConditions); b.has("") {
			t.Fatalf("the destination has %q", b.list(""))
		}
		b.far.intercept(func(r *http.Request) error { // a mirror may forbid deletions
			if r.URL.Query().Has("delete") {
				return errOutage
			}
			return nil
		})
		must(t, New(cfg).Once(t.Context()))
		b.far.beforePut(bucketkeys.Checks, func() { t.Error("an existing mirror is checked again") })
		must(t, New(cfg).Once(t.Context()))
		b.wantCopyOf(a)
	})
}
