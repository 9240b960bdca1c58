package exporter

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestExportFromAStandby(t *testing.T) {
	testenv.Exhaustive(t)
	east, west, server := startSource(t, 1), startSource(t, 0), startTarget(t, testenv.RedisDebian)
	west.StoreURL = west.S3.URL("west")
	east.primary().writeEveryType(testenv.RedisDebian, "copied")
	east.StartMirror(t, west.Target)
	west.CreateStandby(t, east.Target)
	west.StartMirror(t, east.Target)
	standby := peer{t, west.StartNode(cluster.NodeOptions{Flags: []string{"--segment-age", "1s"}}).Addr}
	standby.await("EXISTS copieds", "1")

	west.serve()
	server.follow(west.addr(0))
	east.primary().writeEveryType(testenv.RedisDebian, "streamed")
	server.await("DEBUG DIGEST", east.primary().do("DEBUG DIGEST"))
	west.says(0, "export --status --to "+server.addr, "not stopped", " ms")
	west.says(1, "export --switch --to "+server.addr, "primary region", "Nothing was changed")
	contains(t, server.do("ROLE"), "slave")
	east.primary().do("SET east 1")

	cluster.Expect(t, 0, west.PeerCommand("peer", east.Target, "switchover", "--timeout", "2m"))
	standby.await("SET west 1", "OK")
	west.says(0, "export --switch --timeout 2m --to "+server.addr)
	contains(t, server.do("MGET east west"), "1 1")
	contains(t, server.do("DEBUG DIGEST"), standby.do("DEBUG DIGEST"))
	if n := strings.Count(west.exporter.Log(), "full sync: sending"); n != 1 {
		t.Errorf("%d full syncs", n)
	}

	t.Log("the stop moves with the primary role")
	cluster.Expect(t, 0, east.PeerCommand("peer", west.Target, "switchover", "--timeout", "2m"))
	east.awaitStatus("stopped by an export, for the switch", true)
	east.primary().refuses("SET k v", "EXPORTING")
}
