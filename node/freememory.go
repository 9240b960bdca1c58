package node

import "os"

// freeMemory estimates how much memory a child process could take, on the machine and within the
// limits of the cgroups that both are in.
func freeMemory() int64 {
	_, free := cgroupMemory(os.DirFS("/"))
	return max(0, min(free, machineMemory("MemAvailable:")))
}
