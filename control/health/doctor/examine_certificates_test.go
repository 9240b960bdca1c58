package doctor

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestUnreachableServerGetsNoAdviceOnFiles(t *testing.T) {
	e := &examination{found: &health.Examination{}}
	e.examineServers(t.Context(), "https://"+testenv.FreeAddr(t))

	checks := health.Explain(health.Facts{Now: time.Now(), Examination: e.found})
	i := slices.IndexFunc(checks, func(c health.Check) bool { return c.Area == condition.AreaCertificates })
	if i < 0 || !strings.Contains(checks[i].Advice, "can connect") {
		t.Errorf("got %+v", checks)
	}
}
