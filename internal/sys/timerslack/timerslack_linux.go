package timerslack

import "syscall"

// Widen gives [Slack] to all threads, and so to those and the processes that they start. It reports
// whether it could: not in a program that was built with cgo.
func Widen() bool {
	_, _, errno := syscall.AllThreadsSyscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK, uintptr(Slack), 0)
	return errno == 0
}
