package devcmd

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/clitest"
)

// A node's own port answers READONLY after a failover, so the banner names the primary port.
func TestBannerSendsApplicationsToThePrimaryPort(t *testing.T) {
	clitest.WantContains(t, "with a primary port", connectAdvice("127.0.0.1:6400", ""), "Connect applications to 127.0.0.1:6400", "\n  redis-cli -p 6400\n")
	if got := connectAdvice("127.0.0.1:6400", "/d/password"); !strings.Contains(got, `REDISCLI_AUTH="$(cat /d/password)" redis-cli`) {
		t.Errorf("with a password: %s", got)
	}
	clitest.WantContains(t, "without a primary port", connectAdvice("", ""), "READONLY", "--primary-port")
}
