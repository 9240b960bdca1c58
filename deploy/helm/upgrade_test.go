package helm

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// The chart's pods go from the previous release to an image with a higher level, back, and forward again, and `kubectl exec` finalizes.
func TestImageIsRolledBackAndFinalized(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	s3, previous, next := stores.StartVersityGW(t), testenv.Previous(t), testenv.RedoubtWithTags(t, "nextlevel")
	h := newHost(t, render(t, valuesFor(s3), "--set=nodes=2"))
	h.addSecret("s3", s3.Env()...)
	h.image = previous
	h.startAll("StatefulSet/shop-redoubt-etcd")
	nodes, writes := h.startAll("Deployment/shop-redoubt"), int64(0)
	write := func(p *pod) {
		must(t, p.Ready(patience, p.ready))
		writes++
		db := connect(t, h.through("shop-redoubt", p), h.secret("shop-redoubt-auth")["password"], nil)
		if n, err := db.Incr(t.Context(), "n").Result(); err != nil || n != writes {
			t.Fatalf("write %d: %d, %v", writes, n, err)
		}
	}
	roll := func(image string) {
		h.image = image
		for i, p := range nodes {
			p.Terminate(patience)
			nodes[i] = h.start(p.object)
			write(nodes[i])
		}
	}
	says := func(want string, args ...string) {
		testenv.Eventually(t, patience, want, func(context.Context) error {
			if out, err := h.exec(nodes[0], "redoubt", args...); !strings.Contains(out, want) {
				return fmt.Errorf("got %s, %v", out, err)
			}
			return nil
		})
	}
	for _, p := range nodes {
		write(p)
	}
	roll(next)
	says("finalize`, or until", "status")
	roll(previous)
	roll(next)
	says("is finalized", "upgrade", "finalize")
}
