//go:build !cgo

package timerslack

import (
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestWidenReachesOtherThreads(t *testing.T) {
	turn, got := make(chan struct{}), make(chan time.Duration)
	go func() {
		runtime.LockOSThread()
		turn <- struct{}{}
		<-turn
		ns, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
		if err != nil {
			t.Error(err)
		}
		got <- time.Duration(ns)
	}()
	<-turn
	widened := Widen()
	close(turn)
	if slack := <-got; !widened || slack != Slack {
		t.Errorf("widened: %v; a thread from before has %v", widened, slack)
	}
}
