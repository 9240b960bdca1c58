package integration

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// The replica's clock steps two hours ahead. It is refused as a successor, and loses no key when it has to take over.
func TestSessionsSurviveAClockThatIsAhead(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	const sessions = 1000
	c := newCluster(t, stores.StartEtcd(t, 1, stores.EtcdOptions{}), stores.StartVersityGW(t))
	first := c.AddNode(cluster.NodeOptions{ID: "first"})
	pipe := dialPatiently(t, c.Setup, c.Primary().Addr).Pipeline()
	for i := range sessions {
		pipe.Set(t.Context(), fmt.Sprint("session:", i), "v", time.Hour)
	}
	_, err := pipe.Exec(t.Context())
	must(t, err)
	wrong := c.AddNode(cluster.NodeOptions{ID: "wrong"})
	c.AwaitSettled()

	shifter := cluster.NewClockShifter(t, wrong.Command.Path)
	shift := func(by time.Duration) {
		shifter.Set(wrong.PID(), by)
		testenv.Eventually(t, testenv.Patience, "status to show the vote", func(context.Context) error {
			if out, _ := c.Try("status"); strings.Contains(out, "the clock of node wrong is") != (by != 0) {
				return errors.New(out)
			}
			return nil
		})
	}
	shift(2 * time.Hour)
	c.wantFailure(1, []string{"failover"}, "the clock of node wrong is", "ahead")

	c.Crash(first)
	db := dialPatiently(t, c.Setup, c.PrimaryOtherThan(first).Addr)
	must(t, db.Set(t.Context(), "session:0", "renewed", time.Hour).Err())
	for _, by := range []time.Duration{2 * time.Hour, 0} {
		shift(by)
		keys, err := db.Keys(t.Context(), "session:*").Result()
		must(t, err)
		if ttl := db.TTL(t.Context(), "session:0").Val(); len(keys) != sessions || ttl <= 0 || ttl > time.Hour {
			t.Errorf("at a shift of %v, %d sessions are left, and the newest has a TTL of %v", by, len(keys), ttl)
		}
	}
}
