// Package timerslack lets the kernel be a little late with this process's timers.
//
// While goroutines are in system calls, a thread of Go's runtime wakes every 20 µs to look after
// them. A commit is made of such calls, and on a virtual machine that thread takes a sixth of a write's
// processor time. Go has no setting for it; the kernel has. What is woken by a socket, a disk or
// another thread is not delayed, and leases are judged by clocks, not by timers.
//
// The slack is half a millisecond. Setting it requires a statically linked program, built without cgo.
package timerslack

import "time"

// Slack is how late a timer may be. Linux's default is 50 µs.
const Slack = 500 * time.Microsecond
