package memlimit

import "os"

// Room is how much this process may still grow: what is Free, within GOMEMLIMIT.
func Room() int64 { return max(0, min(Free(), softLimit()-Private(os.Getpid()))) }

// Reclaiming returns the result of Free or Room. If that is less than need, it first releases this process's garbage,
// which may fill most of the memory that its data leaves free.
func Reclaiming(free func() int64, need int64) int64 {
	if now := free(); now >= need {
		return now
	}
	Release()
	return free()
}
