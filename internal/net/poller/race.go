//go:build race

package poller

// raced: the race detector learns from calls of package syscall who has heard from whom.
const raced = true
