package setup

// memoryReserve is the home.Shared.MemoryReserve of a new installation. Nothing in it grows with the data: 512 MiB each
// for the operating system, for etcd, and for the server's services with its relay, 1 GiB for change streams, and
// 512 MiB for each of three jobs.
const memoryReserve = 4 << 30

// nodesPeakPercent allows for page tables, and for a full and busy node that briefly exceeds its memory.
const nodesPeakPercent = 105

// MemoryForNodes is the default of --memory, in whole MiB. It is three quarters of the server's, or more if the nodes'
// peak fits next to the reserve. A reserve of 0 keeps the three quarters.
func MemoryForNodes(total, reserve int64) int64 {
	memory := total / 4 * 3
	if reserve > 0 {
		memory = max(memory, (total-reserve)*100/nodesPeakPercent)
	}
	return memory >> 20 << 20
}
