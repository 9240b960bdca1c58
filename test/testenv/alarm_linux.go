package testenv

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// alarm sleeps precisely. Go's timers are up to a millisecond late, which would double the latency between zones,
// and nanosleep would occupy one of the runtime's processors. The zero value is ready.
type alarm struct {
	fd    int
	timer *os.File // a timerfd, read through the runtime's poller
}

func (a *alarm) sleep(d time.Duration) error {
	if a.timer == nil {
		fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
		if err != nil {
			return err
		}
		a.fd, a.timer = fd, os.NewFile(uintptr(fd), "timerfd")
	}
	if err := unix.TimerfdSettime(a.fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(d))}, nil); err != nil {
		return err
	}
	var expirations [8]byte
	_, err := a.timer.Read(expirations[:])
	return err
}

func (a *alarm) close() {
	if a.timer != nil {
		a.timer.Close()
	}
}
