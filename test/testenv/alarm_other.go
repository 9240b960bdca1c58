//go:build !linux

package testenv

import "time"

// alarm sleeps as precisely as Go's timers allow.
type alarm struct{}

func (*alarm) sleep(d time.Duration) error {
	time.Sleep(d)
	return nil
}

func (*alarm) close() {}
