package importer

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestPrimaryIsToldWhileTheSourceIsLost(t *testing.T) {
	t.Parallel()
	to, from := newSite(t).cluster(t), startSource(t, testenv.RedisDebian)
	from.do("SET k v")
	var cut atomic.Bool
	c := config(to, from)
	c.Sources[0] = from.tapped(func(conn net.Conn, _ []byte) {
		if cut.Load() {
			conn.Close()
		}
	})
	begin(t, c).reach(PhaseFollowing)
	told := func() bool { return strings.Contains(to.do("CLIENT LIST"), "name="+insight.SourceLostClient) }
	if told() {
		t.Error("a source that is followed counts as lost")
	}

	cut.Store(true)
	eventually(t, "the notice", told)

	cut.Store(false)
	eventually(t, "the end of the notice", func() bool { return !told() })
}
