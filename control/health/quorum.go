package health

import (
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
)

// startWithoutQuorum is the advice for a server that is down, while it cannot be removed.
const startWithoutQuorum = "Run `systemctl start redoubt-server` on {machine}, or repair its network. It cannot be removed while etcd has no quorum."

// workWithoutQuorum are the commands that advice may name while etcd has no quorum.
var workWithoutQuorum = []string{"redoubt status", "redoubt doctor", "redoubt recover", "redoubt store check", "redoubt server ls", "redoubt server renew"}

// needsQuorum reports whether advice names a command that fails without etcd's quorum.
func needsQuorum(advice string) bool {
	return slices.ContainsFunc(condition.Commands(advice), func(command string) bool {
		works := slices.ContainsFunc(workWithoutQuorum, func(prefix string) bool { return strings.HasPrefix(command, prefix) })
		return strings.HasPrefix(command, "redoubt ") && !works
	})
}

// LacksQuorum reports whether a check has found no quorum of etcd.
func LacksQuorum(h wire.Health) bool {
	return slices.ContainsFunc(h.Conditions, func(c wire.Condition) bool {
		return c.Code == condition.NoQuorum || c.Code == condition.EtcdDataLost
	})
}

// WithoutQuorum is the health that a control plane reports if it knows only that etcd does not answer it.
func WithoutQuorum(since, now time.Time) wire.Health {
	c := wire.Condition{
		Code: condition.NoQuorum, Severity: critical, Since: since.UTC(), Runbook: condition.Of(condition.NoQuorum).Runbook(),
		Message: "this control plane reaches no quorum of etcd, without which clusters reject writes and cannot be checked",
		Advice:  "Leave the nodes running. For the cause, run `redoubt status` on a server, or `redoubt doctor` on the machine of a node that you run by hand.",
	}
	return wire.Health{State: critical, Checked: now.UTC(), Conditions: []wire.Condition{c}, Machines: []wire.MachineHealth{}, Clusters: []wire.ClusterHealth{}}
}
