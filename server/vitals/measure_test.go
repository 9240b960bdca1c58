package vitals

import (
	"fmt"
	"testing"
	"testing/fstest"
	"time"

	"golang.org/x/sys/unix"
)

func TestSyncMeter(t *testing.T) {
	var m syncMeter
	for _, step := range []struct {
		seconds, calls float64
		want           string
	}{{90, 1e6, "[]"}, {91, 1e6 + 4, "[250ms]"}, {91, 1e6 + 4, "[250ms]"}, {92, 1e6 + 6, "[250ms 500ms]"}, {1, 3, "[]"}, {2, 4, "[1s]"}} {
		page := fmt.Sprintf("# HELP\netcd_disk_wal_fsync_duration_seconds_sum %g\netcd_disk_wal_fsync_duration_seconds_count %g\n", step.seconds, step.calls)
		if got := fmt.Sprint(m.observe(page)); got != step.want {
			t.Errorf("%+v: %s", step, got)
		}
	}
}

func TestSnapshotWatch(t *testing.T) {
	proc := fstest.MapFS{"7/cmdline": {Data: []byte("redoubt\x00snapshot\x00create\x00--cluster\x00shop\x00")}}
	w := snapshotWatch{proc: proc}
	for minute, step := range []struct {
		parent, started, ticks int
		want                   string
	}{
		{1, 5, 10, "[{7 shop 0s}]"}, {1, 5, 12, "[{7 shop 1m0s}]"}, {1, 5, 14, "[{7 shop 2m0s}]"},
		{1, 5, 90, "[{7 shop 0s}]"}, // it works again
		{1, 6, 1, "[{7 shop 0s}]"},  // another process has the PID
		{2, 6, 1, "[]"},
	} {
		proc["7/stat"] = &fstest.MapFile{Data: fmt.Appendf(nil, "7 (a) b) S %d 0 0 0 0 0 0 0 0 0 %d 0 0 0 0 0 0 0 %d 0", step.parent, step.ticks, step.started)}
		if got := fmt.Sprint(w.observe(1, time.Unix(int64(60*minute), 0))); got != step.want {
			t.Errorf("%+v: %s", step, got)
		}
	}
}

func TestReadOnlyAfterError(t *testing.T) {
	const mountInfo = "25 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw,errors=remount-ro\n" +
		"26 25 8:17 / /var/lib rw,relatime shared:2 - ext4 /dev/sdb1 rw,errors=remount-ro,emergency_ro\n"
	for minor, want := range map[uint32]bool{1: false, 17: true, 33: false} {
		if got := readOnlyAfterError(mountInfo, unix.Mkdev(8, minor)); got != want {
			t.Errorf("8:%d: %t", minor, got)
		}
	}
}
