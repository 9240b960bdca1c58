package large

import (
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// hugePage is the size of a page that the system can give in place of 512 small ones.
const hugePage = 2 << 20

// preferHuge asks for huge pages where b's memory is new: to be given each small one can take longer than to fill it.
// Where the system has none it does nothing.
func preferHuge(b []byte) {
	b = b[:cap(b)]
	skip := -uintptr(unsafe.Pointer(unsafe.SliceData(b))) % hugePage
	if n := (uintptr(len(b)) - min(skip, uintptr(len(b)))) &^ (hugePage - 1); n > 0 {
		_ = unix.Madvise(b[skip:skip+n], unix.MADV_HUGEPAGE)
		// Once the runtime reuses the range for small objects, the kernel would fill the free pages between them.
		runtime.AddCleanup(&b[0], func(start uintptr) {
			_, _, _ = unix.Syscall(unix.SYS_MADVISE, start, n, unix.MADV_NOHUGEPAGE)
		}, uintptr(unsafe.Pointer(&b[skip])))
	}
}
