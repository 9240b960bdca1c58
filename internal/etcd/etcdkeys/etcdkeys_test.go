package etcdkeys

import (
	"slices"
	"testing"
)

// Installations have stored these keys, and their etcd roles name them.
func TestKeysNeverChange(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{Cluster("shop"), "/redoubt/shop/"},
		{Shard("shop", 7), "/redoubt/shop/shards/0007/"},
		{Shard("shop", 16383), "/redoubt/shop/shards/16383/"},
		{EntryName(42), "00000000000000000042"},
		{PieceName(42, 3), "00000000000000000042-0000000003"},
		{Clusters, "/redoubt/"},
		{Etcds, "/redoubt-etcds/"},

		{Nodes, "nodes/"},
		{Relays, "relays/"},
		{Peers, "peers/"},
		{Directory, "directory/"},
		{Observers, "observers/"},
		{Topology, "topology"},
		{Primaries, "primaries/"},
		{Slots, "slots/"},
		{Moves, "moves/"},
		{Placement, "placement/"},
		{Pauses, "pauses/"},
		{Reshard, "reshard"},
		{Export, "export"},
		{Upgrade, "upgrade"},
		{Users, "users/"},
		{ACLs, "acls/"},
		{Parameters, "parameters/"},
		{Inherited, "inherited"},
		{IssuerKeys, "issuer-keys/"},
		{KeyRequests, "key-requests/"},
		{Creating, "creating/"},
		{HashSeed, "hash-seed"},
		{Scrub, "scrub/"},
		{Mirrors, "mirrors/"},
		{Catalog, "catalog"},
		{Pair, "pair"},
		{Fitness, "fitness/"},
		{PeerCA, "peer-ca"},
		{Shards, "shards/"},

		{ShardHashSeed, "hash-seed"},
		{ShardDataKeys, "keys/"},
		{ShardRoster, "roster"},
		{ShardRemoved, "removed/"},
		{ShardLeader, "leader"},
		{ShardRenewed, "renewed"},
		{ShardSealed, "sealed"},
		{ShardLevel, "level"},
		{ShardOwner, "owner"},
		{ShardSnapshotter, "snapshotter"},
		{ShardRepair, "repair"},
		{ShardGap, "gap"},
		{ShardReloading, "reloading"},
		{ShardLog, "log/"},
		{ShardPieces, "pieces/"},
		{ShardHandover, "handover"},
		{ShardVerify, "verify/"},

		{ControlHosts, "/redoubt-control/hosts/"},
		{ControlDraining, "/redoubt-control/draining/"},
		{ControlUnfit, "/redoubt-control/unfit/"},
		{ControlAssigned, "/redoubt-control/assigned/"},
		{ControlStatus, "/redoubt-control/status/"},
		{ControlPreflight, "/redoubt-control/preflight/"},
		{ControlEndpoints, "/redoubt-control/endpoints/"},
		{ControlElection, "/redoubt-control/leader"},
		{ControlRestorers, "/redoubt-control/restorers/"},
		{ControlClusters, "/redoubt-control/clusters/"},
		{ControlUsers, "/redoubt-control/users/"},
		{ControlIssuers, "/redoubt-control/issuers/"},
		{ControlACLs, "/redoubt-control/acls/"},
		{ControlParameterGroups, "/redoubt-control/parameter-groups/"},
		{ControlSnapshots, "/redoubt-control/snapshots/"},
		{ControlPins, "/redoubt-control/pins/"},
		{ControlImports, "/redoubt-control/imports/"},
		{ControlRestores, "/redoubt-control/restores/"},
		{ControlOperations, "/redoubt-control/operations/"},
		{ControlEvents, "/redoubt-control/events/"},
		{ControlTokens, "/redoubt-control/tokens/"},
		{ControlUnannouncedTokens, "/redoubt-control/unannounced-tokens/"},
		{ControlIssuerKeys, "/redoubt-control/issuer-keys/"},
		{ControlDeletions, "/redoubt-control/deletions/"},
		{ControlTasks, "/redoubt-control/tasks/"},
		{ControlClaims, "/redoubt-control/claims/"},
		{ControlLastTask, "/redoubt-control/last-task"},
		{ControlFounding, "/redoubt-control/founding"},
		{ControlState, "/redoubt-control/state"},
		{ControlFindings, "/redoubt-control/findings/"},
		{ControlCAs, "/redoubt-control/ca/"},
		{ControlHealth, "/redoubt-control/health"},
		{ControlCandidates, "/redoubt-control/leader/"},
		{Control, "/redoubt-control/"},

		{ServerRoster, "/redoubt-server/roster/"},
		{ServerRemoved, "/redoubt-server/removed/"},
		{ServerTokens, "/redoubt-server/tokens/"},
		{ServerRestarting, "/redoubt-server/restarting/"},
		{ServerLock, "/redoubt-server/lock"},
		{ServerHeartbeat, "/redoubt-server/heartbeat"},
		{ServerHealth, "/redoubt-server/health"},
		{ServerNotifications, "/redoubt-server/notifications"},
		{ServerUpgrade, "/redoubt-server/upgrade"},
		{Server, "/redoubt-server/"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}

// Package etcdfence counts the keys of other programs in the gaps between the roots.
func TestRootsAreSorted(t *testing.T) {
	if roots := Roots(); !slices.IsSorted(roots) {
		t.Errorf("the roots are %q", roots)
	}
}
