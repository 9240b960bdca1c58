package locality

import (
	"cmp"
	"fmt"
	"time"
)

// Reason says why the primary is where it is. The values are stored in etcd and printed by `redoubt status --json`.
type Reason string

// The reasons. With all but the first two, another node is nearer to etcd's leader.
const (
	Unmeasured     Reason = ""
	Nearest        Reason = "nearest"
	Pinned         Reason = "pinned"
	Sharded        Reason = "sharded"
	Disabled       Reason = "disabled"
	Vacated        Reason = "vacated"
	Upgrading      Reason = "upgrading"
	Loading        Reason = "loading"
	EtcdUnhealthy  Reason = "etcd-unhealthy"
	StoreUnhealthy Reason = "store-unhealthy"
	Unfit          Reason = "unfit"
	Lagging        Reason = "lagging"
	CoolingDown    Reason = "cooldown"
	Settling       Reason = "settling"
	Moving         Reason = "moving"
)

var explanations = map[Reason]string{
	Pinned:         "but an operator chose this primary; it stays until the next failover",
	Sharded:        "but the primaries of several shards are not gathered in one zone",
	Disabled:       "but follow-etcd-leader is off",
	Vacated:        "but a requested failover moved the primary off it; the primary can return after that node restarts",
	Upgrading:      "but the nodes run different versions",
	Loading:        "but a node is still loading",
	EtcdUnhealthy:  "but an etcd member is unreachable or reports an error",
	StoreUnhealthy: "but object storage is unavailable",
	Unfit:          "but it cannot access object storage, or was unable to serve within the last hour",
	Lagging:        "but it lags behind the log",
	CoolingDown:    "but the primary has moved recently",
	Settling:       "and takes over if nothing changes for " + Settle.String(),
	Moving:         "and is taking over",
}

// Explain words a decision for operators. The times are those of the primary and of d.Nearer.
func (d Decision) Explain(primary, nearer time.Duration) string {
	text := millis(primary) + " from etcd's leader; "
	if d.Nearer == "" {
		return text + "no node in another zone is clearly nearer"
	}
	ofNewerVersion := fmt.Sprintf("but the primary stays (%s)", d.Reason)
	return fmt.Sprintf("%s%s is nearer (%s), %s", text, d.Nearer, millis(nearer), cmp.Or(explanations[d.Reason], ofNewerVersion))
}

func millis(d time.Duration) string { return fmt.Sprintf("%.1f ms", d.Seconds()*1000) }
