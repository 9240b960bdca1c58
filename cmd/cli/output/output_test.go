package output

import (
	"testing"
	"time"
)

func TestSpan(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0: "0s", 1234 * time.Microsecond: "1ms", 999 * time.Millisecond: "999ms", 1234 * time.Millisecond: "1.2s",
		time.Minute: "1m", 90 * time.Second: "1m30s", 2 * time.Hour: "2h", 50 * time.Hour: "2d",
	} {
		if got := Duration(d); got != want {
			t.Errorf("span(%v) = %q, want %q", d, got, want)
		}
	}
}
