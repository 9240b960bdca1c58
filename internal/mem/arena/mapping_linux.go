package arena

import "golang.org/x/sys/unix"

// adviceFree takes the pages away at once; they read as zeros afterwards.
const adviceFree = unix.MADV_DONTNEED

// refuseHugePages keeps the kernel from filling returned runs again. It fails on a kernel without huge pages.
func refuseHugePages(b []byte) { _ = unix.Madvise(b, unix.MADV_NOHUGEPAGE) }
