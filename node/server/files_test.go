package server

import (
	"net"
	"syscall"
	"testing"
	"time"
)

func TestFileShortage(t *testing.T) {
	var f fileShortage
	start := time.Unix(1e9, 0)
	noFile := &net.OpError{Op: "accept", Err: syscall.EMFILE}
	for _, step := range []struct {
		second time.Duration
		err    error
		want   bool
	}{
		{0, noFile, false}, {2, noFile, false}, {4, noFile, true},
		{6, syscall.ECONNABORTED, true}, {8, syscall.ECONNABORTED, false},
		{9, noFile, false}, // another shortage begins
	} {
		now := start.Add(step.second * time.Second)
		f.note(step.err, now)
		if got := f.lasts(now); got != step.want {
			t.Errorf("%+v: %t", step, got)
		}
	}
}
