package output

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
)

func TestLoggedProgressPrintsOnlySlowSteps(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var out strings.Builder
		p := NewLoggedProgress(&out, "connecting")
		time.Sleep(time.Second)
		p.Set("reading")
		time.Sleep(time.Minute)
		p.Done()
		if got := out.String(); got != "Still working: reading\n" {
			t.Errorf("%q", got)
		}
	})
}
