package exporter

import (
	"strconv"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/jobs/importer"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestMissingClusterIsRefusedAtTheStart(t *testing.T) {
	testenv.Exhaustive(t)
	s := startSource(t, 0)
	s.says(3, "export --status", s.Name)
}

func TestRefusalsAreThrottled(t *testing.T) {
	testenv.Exhaustive(t)
	s := startSource(t, 1)
	s.primary().do("ACL SETUSER default >pw")
	s.serve()
	const slow = 3
	began := time.Now()
	for range quickRefusals + slow {
		peer{t, s.addr(0)}.refuses("SYNC", "NOAUTH")
	}
	if took := time.Since(began); took < slow*time.Second {
		t.Errorf("the refusals took only %v", took)
	}
}

func TestTargetThatDropsACommandIsNotReady(t *testing.T) {
	testenv.Extended(t)
	dir := t.TempDir()
	s, server := startSource(t, 1), startTarget(t, testenv.Valkey9, "--dir", dir, "--rename-command", "SETRANGE", "other")
	s.serve()
	server.follow(s.addr(0))
	s.primary().do("SET k old; SETRANGE k 0 new; SET done yes")
	server.await("GET done", "yes")
	s.says(0, "export --status --to "+server.addr, "not ready: replicated commands have failed")
	s.says(1, "export --switch --to "+server.addr, "replicated commands have failed", "Nothing was changed")

	t.Log("a restart clears the target's error count, but not the damage")
	server.do("SAVE; REPLICAOF NO ONE")
	server = startTarget(t, testenv.Valkey9, "--dir", dir, "--replicaof", "127.0.0.1", strconv.Itoa(s.port))
	server.await("INFO replication", "master_link_status:up")
	contains(t, server.do("GET k"), "old")
	s.says(1, "export --switch --to "+server.addr, "was restarted", "Nothing was changed")
	s.exporter.Kill()
	s.serve()
	server.await("GET k", "new")
	s.says(0, "export --switch --to "+server.addr)
}

func TestDatabasesAreCountedWithoutCONFIG(t *testing.T) {
	testenv.Extended(t)
	server := startTarget(t, testenv.RedisDebian, "--databases", "5", "--rename-command", "CONFIG", "other")
	if got, err := Inspect(t.Context(), importer.Server{Address: server.addr}); err != nil || got.Databases != 5 {
		t.Errorf("%d databases, %v", got.Databases, err)
	}
}

func TestSwitchNamesWhatTheTargetLacks(t *testing.T) {
	testenv.Extended(t)
	s, server := startSource(t, 1), startTarget(t, testenv.RedisDebian)
	s.primary().do("FT.CREATE docs SCHEMA title TEXT; FUNCTION LOAD", "#!lua name=vk\nredis.register_function('f', function() return server.call('ping') end)")
	s.serve()
	server.follow(s.addr(0))
	s.says(1, "export --switch --to "+server.addr, "lacks these search indexes", "docs", "--skip-indexes", "Nothing was changed")
	s.says(0, "export --switch --skip-indexes --to "+server.addr, `library "vk"`, "not exported: docs", "no append-only file")
}

func TestReplicationContinuesWithoutS3(t *testing.T) {
	testenv.Extended(t)
	s, server := startSource(t, 1), startTarget(t, testenv.RedisDebian)
	s.serve()
	server.follow(s.addr(0))
	s.primary().do("SET k before")
	server.await("GET k", "before")
	s.S3.Kill()
	s.primary().do("SET k during")
	server.await("GET k", "during")
	s.says(1, "export --switch --to "+server.addr, "Nothing was changed")
}
