// Package crashexit lets systemd tell a crash from an invalid configuration.
//
// Go exits with status 2 after a panic or a fatal error. That is also redoubt's status for an invalid configuration,
// after which the units do not restart. So a service's main process dies of SIGABRT instead, and dumps no memory.
// Other processes keep Go's default, because the signal comes only after every goroutine's stack is printed.
package crashexit

import (
	"os"
	"runtime/debug"
	"strconv"
	"syscall"
)

// AbortUnderSystemd makes a crash end in SIGABRT if this is the main process of a service.
// With GOTRACEBACK=crash the operator has asked for core dumps, and nothing is changed.
func AbortUnderSystemd() {
	if !isMainProcess() || os.Getenv("GOTRACEBACK") == "crash" {
		return
	}
	// Lowering a limit cannot fail. A handler in kernel.core_pattern may ignore it, so the filter also excludes all memory.
	_ = syscall.Setrlimit(syscall.RLIMIT_CORE, &syscall.Rlimit{})
	_ = os.WriteFile("/proc/self/coredump_filter", []byte("0"), 0) // absent from kernels without core dumps
	debug.SetTraceback("crash")
}

func isMainProcess() bool {
	// systemd before version 248 sets only INVOCATION_ID.
	return os.Getenv("SYSTEMD_EXEC_PID") == strconv.Itoa(os.Getpid()) || os.Getenv("INVOCATION_ID") != "" && os.Getppid() == 1
}
