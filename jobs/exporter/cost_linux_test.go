package exporter

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func (s *source) procFile(name string) string {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", s.exporter.PID(), name))
	must(s.t, err)
	return string(text)
}

func TestExporterYieldsToNodes(t *testing.T) {
	testenv.Extended(t)
	s := startSource(t, 1)
	s.exporter = testenv.Start(t, s.Command("export", "--listen", s.addr(0)))
	s.awaitLog("send REPLICAOF")
	contains(t, s.procFile("oom_score_adj"), "1000")
	priority, err := syscall.Getpriority(syscall.PRIO_PROCESS, s.exporter.PID())
	if nice := 20 - priority; err != nil || nice < 10 {
		t.Errorf("the nice value is %d, %v", nice, err)
	}
}

// The cluster writes, seals and deletes its log while a replica reads nothing. Rounds are MiB of incompressible data.
func TestStalledReplicaHoldsNothingBack(t *testing.T) {
	testenv.Exhaustive(t)
	const limitMiB = 400
	s, redis := startSource(t, 1), testenv.StartRedis(t, "--repl-timeout", "3600")
	ours, server, mib := s.primary(), peer{t, redis.Addr}, max(512, testenv.Rounds(t, 512))
	check := func(when string, fullSyncs int) {
		t.Helper()
		var kib int
		_, peak, _ := strings.Cut(s.procFile("status"), "VmHWM:")
		_, err := fmt.Sscan(peak, &kib)
		must(t, err)
		if t.Logf("%s: the exporter's peak is %d MiB, for %d MiB of data", when, kib>>10, mib); kib>>10 > limitMiB {
			t.Errorf("that exceeds %d MiB", limitMiB)
		}
		if n := strings.Count(s.exporter.Log(), "full sync: sending"); n != fullSyncs {
			t.Errorf("%s: %d full syncs, want %d", when, n, fullSyncs)
		}
	}
	writeWhileStalled := func(round string, mib int) {
		redis.Process().Stop()
		value := make([]byte, 4<<10)
		for i := range mib {
			var pairs []string
			for j := range 1 << 20 / len(value) {
				rand.Read(value)
				pairs = append(pairs, fmt.Sprint(i, ":", j), string(value))
			}
			ours.do("MSET", pairs...)
		}
		ours.do("SET round", round)
		s.awaitSealed()
	}
	ours.do("CONFIG SET auto-aof-rewrite-percentage 0")
	s.serve()
	server.follow(s.addr(0))
	check("idle", 1)

	writeWhileStalled("first", mib)
	lagging := regexp.MustCompile(`lag_entries=[1-9]\d* lag_ms=[1-9]`)
	testenv.Eventually(t, patience, "the exporter logs the lag", func(context.Context) error {
		if log := s.exporter.Log(); !lagging.MatchString(log) {
			return errors.New(log)
		}
		return nil
	})
	check("stalled", 1)
	redis.Process().Cont()
	server.await("GET round", "first")
	check("caught up from the log", 1)

	writeWhileStalled("second", 80) // more than the sockets and the exporter buffer
	s.says(0, "snapshot create")
	s.says(0, "snapshot gc --quick --keep-snapshots 1 --log-retention 0 --delete-named")
	redis.Process().Cont()
	server.await("GET round", "second")
	check("synced again after a clean-up", 2)
	contains(t, server.do("DEBUG DIGEST"), ours.do("DEBUG DIGEST"))
}
