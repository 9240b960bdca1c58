package child

import (
	"bufio"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
)

// progressEnv names the descriptor to which a child writes its progress. Each line has a share from 0 to 1, a space and
// an activity. A child of an earlier version ignores it.
const progressEnv = "REDOUBT_PROGRESS_FD"

// FirstExtraFile is the descriptor under which a child has the first of ExtraFiles.
const FirstExtraFile = 3

// Follow calls report, on another goroutine, for each of the child's calls of Report. It precedes Start, and follows
// all other changes of ExtraFiles. The caller must call stop once the child has exited, or has failed to start.
func (c *Cmd) Follow(report func(share float64, doing string)) (stop func(), _ error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	c.Env = append(c.Env, progressEnv+"="+strconv.Itoa(FirstExtraFile+len(c.ExtraFiles)))
	c.ExtraFiles = append(c.ExtraFiles[:len(c.ExtraFiles):len(c.ExtraFiles)], w)

	var reading sync.WaitGroup
	reading.Go(func() {
		defer r.Close() // so that the child never waits for a reader that has given up
		for lines := bufio.NewScanner(r); lines.Scan(); {
			number, doing, _ := strings.Cut(lines.Text(), " ")
			share, err := strconv.ParseFloat(number, 64)
			if err == nil {
				report(share, doing)
			}
		}
	})
	return func() {
		_ = w.Close() // the last writer, so the reader sees the end
		reading.Wait()
	}, nil
}

// parent is nil unless a parent follows this process.
var parent = sync.OnceValue(func() *os.File {
	fd, err := strconv.Atoi(os.Getenv(progressEnv))
	if err != nil || fd < FirstExtraFile {
		return nil
	}
	return os.NewFile(uintptr(fd), "progress")
})

// Report tells a parent that follows this process how much of its work is done. Without one, it does nothing.
func Report(share float64, doing string) {
	if to := parent(); to != nil {
		_, _ = fmt.Fprintf(to, "%.5f %s\n", share, doing) // the work does not depend on it
	}
}
