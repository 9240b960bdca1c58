package poller

import (
	"errors"
	"os"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// events is an epoll instance. It tells of each change once (EPOLLET), so that nobody has to tell it who reads.
type events struct {
	epoll int
	wake  int // an eventfd, for interrupt
	list  [128]unix.EpollEvent
}

func (e *events) open() error {
	var err error
	if e.epoll, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return os.NewSyscallError("epoll_create1", err)
	}
	if e.wake, err = unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK); err != nil {
		return errors.Join(os.NewSyscallError("eventfd", err), unix.Close(e.epoll))
	}
	// Each write to it is a change: it need not be read.
	return e.control(unix.EPOLL_CTL_ADD, e.wake, -1, unix.EPOLLIN|unix.EPOLLET)
}

func (e *events) close() error { return errors.Join(unix.Close(e.epoll), unix.Close(e.wake)) }

func (e *events) control(op, fd int, turn int32, what uint32) error {
	return os.NewSyscallError("epoll_ctl", unix.EpollCtl(e.epoll, op, fd, &unix.EpollEvent{Events: what, Fd: int32(fd), Pad: turn}))
}

// interest returns the events of a socket, with or without room for writing.
func interest(room bool) uint32 {
	const input = unix.EPOLLIN | unix.EPOLLRDHUP | unix.EPOLLET
	if room {
		return input | unix.EPOLLOUT
	}
	return input
}

func (e *events) add(fd int, turn int32, room bool) error {
	return e.control(unix.EPOLL_CTL_ADD, fd, turn, interest(room))
}

// change cannot fail for a socket that was added. It reports room that the socket already has.
func (e *events) change(fd int, turn int32, room bool) {
	_ = e.control(unix.EPOLL_CTL_MOD, fd, turn, interest(room))
}

func (e *events) remove(fd int) { _ = unix.EpollCtl(e.epoll, unix.EPOLL_CTL_DEL, fd, nil) }

// interrupt ends wait.
func (e *events) interrupt() {
	one := uint64(1)
	_, _ = unix.Write(e.wake, (*[8]byte)(unsafe.Pointer(&one))[:])
}

// poll returns the number of events, and waits at most millis for the first. It does not notify Go's scheduler
// (RawSyscall), which costs more than a short call does.
func (e *events) poll(millis uintptr) (int, error) {
	n, _, errno := syscall.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(e.epoll), uintptr(unsafe.Pointer(&e.list[0])), uintptr(len(e.list)), millis, 0, 0)
	return counted(n, errno)
}

// wait is poll without a timeout. Other goroutines can use the processor meanwhile.
func (e *events) wait() (int, error) {
	forever := -1
	n, _, errno := syscall.Syscall6(unix.SYS_EPOLL_PWAIT, uintptr(e.epoll), uintptr(unsafe.Pointer(&e.list[0])), uintptr(len(e.list)), uintptr(forever), 0, 0)
	return counted(n, errno)
}

func counted(n uintptr, errno syscall.Errno) (int, error) {
	switch errno {
	case 0:
		return int(n), nil
	case unix.EINTR:
		return 0, nil
	}
	return 0, os.NewSyscallError("epoll_wait", errno)
}

// of is whom event number i is about; -1: nobody.
func (e *events) of(i int) (fd int, turn int32) {
	if ev := &e.list[i]; ev.Pad > 0 {
		return int(ev.Fd), ev.Pad
	}
	return -1, 0
}

// what is what event number i tells.
func (e *events) what(i int) (in, out, hungUp bool) {
	is := e.list[i].Events
	return is&unix.EPOLLIN != 0, is&unix.EPOLLOUT != 0, is&(unix.EPOLLRDHUP|unix.EPOLLHUP|unix.EPOLLERR) != 0
}

// take copies the descriptor of a connection, which does not wait and is Go's no more.
func take(nc Watchable) (int, error) {
	raw, err := nc.SyscallConn()
	if err != nil {
		return 0, err
	}
	var fd int
	var dup error
	if err := raw.Control(func(old uintptr) { fd, dup = unix.FcntlInt(old, unix.F_DUPFD_CLOEXEC, 0) }); err != nil {
		return 0, err
	}
	return fd, os.NewSyscallError("dup", dup)
}

// fileOf copies a descriptor for package net.
func fileOf(fd int) (*os.File, error) {
	fd, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("dup", err)
	}
	return os.NewFile(uintptr(fd), "tcp"), nil
}

// atOnce is the most bytes of a system call that keeps its processor, for a fraction of a millisecond. If Go's scheduler
// knew of the call, it would hand the processor to another thread after 20 µs, which costs more than the copy.
const atOnce = 1 << 20

func readFD(fd int, b []byte) (int, error) { return transfer(unix.SYS_RECVFROM, syscall.Read, fd, b) }

func writeFD(fd int, b []byte) (int, error) { return transfer(unix.SYS_SENDTO, syscall.Write, fd, b) }

// transfer reads or writes, by number, or by call where somebody has to know of it. The calls for sockets spare the
// checks that the kernel makes for files.
func transfer(number uintptr, call func(int, []byte) (int, error), fd int, b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	for {
		if raced || len(b) > atOnce {
			if n, err := call(fd, b); err != unix.EINTR {
				return max(n, 0), err
			}
			continue
		}
		switch n, _, errno := syscall.RawSyscall6(number, uintptr(fd), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), 0, 0, 0); errno {
		case 0:
			return int(n), nil
		case unix.EINTR:
		default:
			return 0, errno
		}
	}
}

func shutdownFD(fd int) error { return os.NewSyscallError("shutdown", unix.Shutdown(fd, unix.SHUT_WR)) }

func lingerFD(fd, seconds int) error {
	return os.NewSyscallError("setsockopt", unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1, Linger: int32(seconds)}))
}

func closeFD(fd int) { _ = unix.Close(fd) }
