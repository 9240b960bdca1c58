package main

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// runDelay creates delayDevice, and writes each of its packets back after the latency. It returns only an error.
func runDelay(latency string) error {
	delay, err := time.ParseDuration(latency)
	if err != nil {
		return err
	}
	device, err := createTunnel(delayDevice)
	if err != nil {
		return fmt.Errorf("create a device with /dev/net/tun: %w", err)
	}
	// A network does not slow down when the servers are busy. Without root this fails, and latency grows with the load.
	runtime.LockOSThread()
	_, _ = unix.Setsid()
	_ = os.WriteFile("/proc/self/autogroup", []byte("-20"), 0)
	_ = unix.Setpriority(unix.PRIO_PROCESS, 0, -20)

	type packet struct {
		due  time.Time
		data []byte
	}
	const wakeUp = 30 * time.Microsecond // a shorter sleep would end too late
	var queue []packet
	readable := []unix.PollFd{{Fd: int32(device), Events: unix.POLLIN}}
	for buf := make([]byte, 64<<10); ; {
		wait := unix.NsecToTimespec(int64(time.Second))
		if len(queue) > 0 {
			wait = unix.NsecToTimespec(max(0, int64(time.Until(queue[0].due))))
		}
		// A raw call keeps Go's scheduler from waking other threads for every packet.
		ready, _, errno := unix.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&readable[0])), 1, uintptr(unsafe.Pointer(&wait)), 0, 0, 0)
		if errno != 0 && errno != unix.EINTR {
			return errno
		}
		if ready == 1 {
			if n, err := unix.Read(device, buf); err == nil {
				queue = append(queue, packet{time.Now().Add(delay), slices.Clone(buf[:n])})
			} else if errors.Is(err, unix.EAGAIN) { // the device is not up yet
				time.Sleep(time.Millisecond)
			} else {
				return err
			}
		}
		for ; len(queue) > 0 && time.Until(queue[0].due) < wakeUp; queue = queue[1:] {
			if _, err := unix.Write(device, queue[0].data); err != nil {
				return err
			}
		}
	}
}

func createTunnel(name string) (fd int, err error) {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return 0, err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if fd, err = unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK, 0); err != nil {
		return 0, err
	}
	return fd, unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
}
