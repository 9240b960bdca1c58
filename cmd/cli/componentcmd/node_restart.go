package componentcmd

import (
	"fmt"
	"os"
	"syscall"
)

// restartProcess executes the same program again. The process keeps its ID, frees all memory and reads its configuration
// again, which may name a new etcd by now.
func restartProcess() error {
	program := "/proc/self/exe" // also if the file was replaced
	_, err := os.Stat(program)
	if err != nil {
		program, err = os.Executable()
	}
	if err == nil {
		err = syscall.Exec(program, os.Args, os.Environ())
	}
	return fmt.Errorf("restart the node: %w", err)
}
