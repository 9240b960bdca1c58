//go:build !linux

package floating

import "syscall"

// allowAbsent has no equivalent here, so binding fails until the machine has the address.
func allowAbsent(string, string, syscall.RawConn) error { return nil }
