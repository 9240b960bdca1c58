package doctor

import (
	"fmt"
	"testing"
	"time"
)

// histogram is the metrics of so many syncs within 1 ms, within 64 ms and beyond.
func histogram(quick, slow, stuck float64) string {
	const bucket = "etcd_disk_wal_fsync_duration_seconds_bucket{le=%q} %g\n"
	return fmt.Sprintf(bucket+bucket+bucket, "0.001", quick, "0.064", quick+slow, "+Inf", quick+slow+stuck)
}

func FuzzSyncTime(f *testing.F) {
	for name, c := range map[string]struct {
		before, after string
		want          time.Duration
	}{
		"has become slow":       {histogram(1e6, 0, 0), histogram(1e6, 20, 0), 64 * time.Millisecond},
		"has recovered":         {histogram(100, 5000, 0), histogram(120, 5000, 0), time.Millisecond},
		"one outlier":           {histogram(0, 0, 0), histogram(19, 1, 0), time.Millisecond},
		"two are slow":          {histogram(0, 0, 0), histogram(18, 2, 0), 64 * time.Millisecond},
		"one percent is slow":   {histogram(0, 0, 0), histogram(990, 10, 0), time.Millisecond},
		"more than one percent": {histogram(0, 0, 0), histogram(989, 11, 0), 64 * time.Millisecond},
		"one sync that hung":    {histogram(5, 0, 0), histogram(6, 0, 1), time.Minute},
		"no syncs":              {histogram(5, 0, 0), histogram(5, 0, 0), 0},
		"restarted":             {histogram(500, 0, 0), histogram(5, 600, 0), 0},
		"no first reading":      {"", histogram(5, 0, 0), 0},
	} {
		if got := SyncTime(c.before, c.after); got != c.want {
			f.Errorf("%s: %v, want %v", name, got, c.want)
		}
		f.Add(c.before, c.after)
	}
	f.Fuzz(func(t *testing.T, before, after string) {
		if got := SyncTime(before, after); got < 0 || got > time.Minute {
			t.Error(got)
		}
	})
}
