package etcdwatch

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
)

func TestFlag(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		network, etcd := fabric.New(1), memetcd.New()
		defer network.Close()
		cli := etcd.Client(network.Host("client"))
		defer cli.Close()
		f := NewFlag(t.Context(), cli, "jobs/")
		defer f.Close()
		expect := func(when string, after time.Duration, first, second bool) {
			t.Helper()
			time.Sleep(after)
			if a, b := f.Take(), f.Take(); a != first || b != second {
				t.Fatalf("%s: raised is %v, and then %v", when, a, b)
			}
		}
		put := func(key string) {
			if _, err := cli.Put(t.Context(), key, ""); err != nil {
				t.Fatal(err)
			}
		}
		expect("at first", time.Second, true, false)
		put("other")
		expect("after another key's change", time.Second, false, false)
		put("jobs/a")
		expect("after a change", time.Second, true, false)
		expect("after an audit", DefaultAudit, true, false)
		expect("at the next multiple of the period", DefaultAudit-2500*time.Millisecond, true, false)
		etcd.LoseQuorum()
		expect("without a quorum", time.Second, true, true)
		etcd.Start()
		expect("after the outage", 3*time.Second, true, false)
	})
}
