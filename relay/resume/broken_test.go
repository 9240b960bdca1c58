//go:build broken

package resume

import (
	"testing"

	"github.com/redoubtdb/redoubt/internal/broken"
)

func TestBrokenVariantsAreFound(t *testing.T) {
	finds := map[broken.Variant]scenario{
		broken.UnloggedReply:   crashes,
		broken.UnfencedLink:    brokenLinks,
		broken.ExpiryIgnored:   expiry,
		broken.RecoveryIgnored: recovery,
		broken.ReplyGapIgnored: fullRecord,
		broken.ReplyUncompared: halfReplies,
		broken.HangUpIgnored:   hangUp,
		broken.OffsetsFreed:    freed,

		broken.CacheKept:         caching,
		broken.PushConfirmsMulti: cachingMulti,
		broken.ReleaseUncounted:  messages,
	}
	for _, v := range broken.All() {
		sc, listed := finds[v.Variant]
		if !listed && !v.Variant.Enumerated() {
			continue
		}
		t.Run(string(v.Variant), func(t *testing.T) {
			defer broken.Use(v.Variant)()
			_, _, violation := sc.search()
			if t.Log(violation); violation == "" {
				t.Errorf("not found: %s", v.What)
			}
		})
	}
}
