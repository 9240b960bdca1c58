package operator

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
)

// oldestRelease is the oldest release that this one can run next to.
const oldestRelease = "880de4ed"

// checkReleases refuses to upgrade an installation that has a part from before oldestRelease. Version names are chosen
// at build time, so each part is recognized by a capability that it does not announce.
func (f upgradeFacts) checkReleases() error {
	if len(f.outdated()) == 0 {
		return nil
	}

	var errs []error
	for _, m := range f.survey.Machines {
		if settings := f.survey.Statuses[m.ID].Settings; settings == nil || !settings.Notifies {
			errs = append(errs, fmt.Errorf("server %s runs %s, which is older than release %s: upgrade to that release first", m.Name, f.version(m), oldestRelease))
		}
	}
	if len(errs) > 0 {
		return errors.Join(errs...) // the clusters follow their servers
	}

	for _, c := range f.clusters {
		errs = append(errs, f.checkEngines(c), checkOtherRegion(c))
	}
	return errors.Join(errs...)
}

// checkEngines finds a cluster that has not followed its servers, because it is pinned or was rolled back.
func (f upgradeFacts) checkEngines(c health.Cluster) error {
	i := slices.IndexFunc(c.Nodes, func(n health.Node) bool { return !n.TokenLogins })
	if i < 0 {
		return nil
	}
	return fmt.Errorf("cluster %s runs %s on node %s, which is older than release %s: first run `redoubt cluster update %[1]s --engine-version %[5]s --wait`",
		c.Spec.Name, c.Nodes[i].Version, c.Nodes[i].ID, oldestRelease, f.version(f.outdated()[0]))
}

func checkOtherRegion(c health.Cluster) error {
	for _, finding := range c.Standby {
		if strings.Contains(finding.Message, fitness.OutdatedRegion) {
			return fmt.Errorf("cluster %s: %s", c.Spec.Name, finding.Message)
		}
	}
	return nil
}
