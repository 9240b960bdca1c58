package arena

import "os"

// pageSize is the unit in which the system gives and takes memory. Only tests change it.
var pageSize = os.Getpagesize()

// pageOf returns the runs that take and return memory together with run i. With pages of 64 KiB they are two.
func pageOf(i int) (first, end int) {
	n := max(pageSize/runSize, 1)
	return i &^ (n - 1), i&^(n-1) + n
}

func runMask(first, end int) uint32 { return uint32(uint64(1)<<end - uint64(1)<<first) }

// returnable is the memory that the page of run i would return to the system. The region's number keeps the first page.
func (g *region) returnable(i int) (bytes int64) {
	first, end := pageOf(i)
	if runMask(first, end)&^g.empty != 0 || first == 0 && pageSize >= runSize {
		return 0
	}
	for j := first; j < end; j++ {
		bytes += int64(g.runs[j].touched)
	}
	return bytes
}

// allReturnable is the sum of returnable over a region without used runs.
func (g *region) allReturnable() (bytes int64) {
	if pageSize < runSize {
		return g.touched()
	}
	for i := 0; i < runCount; _, i = pageOf(i) {
		bytes += g.returnable(i)
	}
	return bytes
}

// touchPage precedes the use of run i, and returns the memory that this takes before any slot is handed out.
func (g *region) touchPage(i int) (bytes int64) {
	first, end := pageOf(i)
	if page := runMask(first, end); g.trimmed&page != 0 {
		g.setTrimmed(g.trimmed &^ page)
	}
	for j := first; j < end && pageSize >= runSize; j++ {
		bytes += int64(runSize - g.runs[j].touched)
		g.runs[j].touched = runSize
	}
	return bytes
}
