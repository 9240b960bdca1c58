package reconcile

import (
	"context"
	"strconv"
)

// publishDrill gives a drill the users and parameters that are in effect in its source. It keeps them if that has none,
// for example because it was deleted.
func publishDrill(ctx context.Context, heir Heir, in *observed) error {
	c := &in.Cluster
	settings := project(Access{}, nil) // allows no login
	for _, name := range []string{c.Name, c.Spec.RestoreFrom} {
		if _, actual, err := heir.Inherited(ctx, name); err != nil {
			return err
		} else if hasUsers(actual) {
			settings = actual
		}
	}
	if err := heir.Project(ctx, c.Name, settings); err != nil {
		return err
	}
	settings[settingShards] = strconv.Itoa(c.Spec.NumShards)
	return in.adopt(settings)
}

// issuer names the cluster whose CA signs this one's certificates.
func (c *Cluster) issuer() string {
	if c.Spec.Drill {
		return c.Spec.RestoreFrom
	}
	return c.Name
}
