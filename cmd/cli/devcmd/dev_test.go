package devcmd

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/dev"
)

// A node's own port answers READONLY after a failover, so the banner names the primary port.
func TestBannerSendsApplicationsToThePrimaryPort(t *testing.T) {
	clitest.WantContains(t, "with a primary port", connectAdvice("127.0.0.1:6400", ""), "Connect applications to 127.0.0.1:6400", "\n  redis-cli -p 6400\n")
	if got := connectAdvice("127.0.0.1:6400", "/d/password"); !strings.Contains(got, `REDISCLI_AUTH="$(cat /d/password)" redis-cli`) {
		t.Errorf("with a password: %s", got)
	}
	clitest.WantContains(t, "without a primary port", connectAdvice("", ""), "READONLY", "--primary-port")
}

func TestBannerNamesWhatIsStillInClearText(t *testing.T) {
	if got := clearTextAdvice(dev.ClearText{}, "d"); got != "" {
		t.Errorf("without clear text: %s", got)
	}
	const gc = "snapshot gc --dir d --keep-snapshots 1 --log-retention 0 --delete-named"
	clitest.WantContains(t, "snapshots", clearTextAdvice(dev.ClearText{Snapshots: []string{"a", "b"}}, "d"), "2 snapshots (a, b)", gc)
	clitest.WantContains(t, "only the log", clearTextAdvice(dev.ClearText{Log: true}, "d"), "the log from before the key", gc)
}

func TestBannerNamesTheClustersWithoutAKey(t *testing.T) {
	if got := clearClustersAdvice(dev.ClearText{KeyARN: "file:/k"}, "d"); got != "" {
		t.Errorf("without such clusters: %s", got)
	}
	got := clearClustersAdvice(dev.ClearText{Clusters: []string{"app", "shop"}, KeyARN: "file:/k"}, "d")
	clitest.WantContains(t, "two clusters", got, "does not encrypt them", "cluster update --dir d app --kms-key-arn file:/k --encrypt-snapshots --wait", " shop --kms-key-arn")
}
