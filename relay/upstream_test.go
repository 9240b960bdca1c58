package relay

import (
	"io"
	"net"
	"os"
	"syscall"
	"testing"
)

func TestAnyMissingRouteMeansALostHost(t *testing.T) {
	for cause, want := range map[error]bool{
		syscall.EHOSTUNREACH: true, syscall.ENETUNREACH: true, syscall.EHOSTDOWN: true, syscall.ENETDOWN: true,
		syscall.EINVAL: true, syscall.EACCES: true, syscall.EPERM: true,
		syscall.ECONNREFUSED: false, syscall.ECONNRESET: false, io.EOF: false, // answers
		syscall.EMFILE: false, syscall.EADDRNOTAVAIL: false, // the relay's own limits
	} {
		if got := unroutable(&net.OpError{Op: "dial", Err: os.NewSyscallError("connect", cause)}); got != want {
			t.Errorf("%v: %v, want %v", cause, got, want)
		}
	}
	if unroutable(nil) {
		t.Error("a successful dial has no route")
	}
}
