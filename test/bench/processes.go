package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// process is a line of /proc/PID/stat.
type process struct {
	pid, parent int
	cpu         time.Duration // includes the children that have exited
}

func parseProcess(stat string) (p process, ok bool) {
	const parentField, firstTime, lastTime, tick = 1, 11, 14, 10 * time.Millisecond // counted after the name
	fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:])
	if _, err := fmt.Sscan(stat, &p.pid); err != nil || len(fields) <= lastTime {
		return p, false
	}
	p.parent, _ = strconv.Atoi(fields[parentField])
	for _, field := range fields[firstTime : lastTime+1] {
		n, _ := strconv.Atoi(field)
		p.cpu += time.Duration(n) * tick
	}
	return p, true
}

// processes returns the server's processes and all their descendants.
func (s *server) processes() (tree []process, err error) {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil, err
	}
	roots := map[int]bool{s.front.PID(): true}
	for _, p := range s.rest {
		roots[p.PID()] = true
	}
	children := map[int][]process{}
	for _, e := range entries {
		if _, err := strconv.Atoi(e.Name()); err != nil {
			continue
		}
		stat, _ := os.ReadFile("/proc/" + e.Name() + "/stat") // it may have exited
		if p, ok := parseProcess(string(stat)); ok && roots[p.pid] {
			tree = append(tree, p)
		} else if ok {
			children[p.parent] = append(children[p.parent], p)
		}
	}
	for i := 0; i < len(tree); i++ {
		tree = append(tree, children[tree[i].pid]...)
	}
	return tree, nil
}
