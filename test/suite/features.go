package main

// features decides which long tests `make test-changed` runs, in addition to those of the changed packages.
// A test belongs to every feature that its package, its file or its name mentions.
var features = []feature{
	{
		name: "the log and failover",
		sources: `wal/ etcdfence/ s3segments/ node/*.go node/engine/ node/replica/ node/coord/kept/
			internal/mem/ internal/net/ internal/sys/ internal/text/ internal/broken/ internal/etcd/ snapshot/clusterlog/`,
		tests: `test/(faults|sim|s3usage)/|failover|crash|EtcdLeader|PausesOfEtcd|putback|owner|servers/waits_`,
	},
	{
		name: "connections and relays",
		sources: `node/server/ node/flow/ relay/ internal/net/ node/pubsub/ node/auth/ data/acl/
			internal/resp/ control/relay/ data/replyset/`,
		tests: `test/clients/|relay|connections|login|endpoint|FloatingIP|servers/waits_|TestIdleAndStarts`,
	},
	{
		name:    "commands and data types",
		sources: `data/ node/script/ node/memory/`,
		tests:   `TestClients|PythonAndJava|Libraries|roundtrip|RestoreEqualsModel`,
	},
	{
		name:    "search",
		sources: `node/search/ data/search/`,
		tests:   `search|clients/stores`,
	},
	{
		name: "shards",
		sources: `internal/slot/ node/cluster relay/cluster/ node/coord/ node/engine/moves jobs/reshard/
			control/etcdregistry/ internal/etcd/etcdset/ cmd/cli/reshardcmd/ cmd/cli/etcdcmd/`,
		tests: `shard|etcds|moves`,
	},
	{
		name: "snapshots and restores",
		sources: `snapshot/ control/backup/ node/ops/snapshotter/ jobs/restore/ control/restore jobs/changes/ internal/config/autosnap/
			data/rdb/ data/aof/ cmd/cli/snapshotcmd/ cmd/cli/restorecmd/`,
		tests: `snapshot|restore|backup|s3usage/start`,
	},
	{
		name: "verification and repair",
		sources: `node/ops/verifier/ node/ops/repair/ snapshot/verdict/ snapshot/scrub/ s3segments/damage/
			cmd/cli/verifycmd/ cmd/cli/repaircmd/`,
		tests: `verif|repair|scrub|damage|s3usage/idle`,
	},
	{
		name: "recovery",
		sources: `jobs/recovery/ control/controlstate/ control/recoverall/
			snapshot/rescue/ snapshot/ownership/ cmd/cli/recovercmd/`,
		tests: `recover|rebuild|putback|stale|runbook|test/operator/`,
	},
	{
		name: "regions",
		sources: `jobs/switchover/ region/ control/regions/ node/coord/standby/
			cmd/cli/regioncmd/ cmd/cli/mirrorcmd/ terraform/examples/two-regions/ docs/operating/regions docs/operating/disaster-recovery.md`,
		tests: `region|standby|mirror|switchover|runbook`,
	},
	{
		name: "import",
		sources: `jobs/importer/ control/imports/ node/engine/bulk/ data/*/import.go relay/observer/import.go data/leftout/ data/sourceindex/
			cmd/cli/importcmd/`,
		tests: `import|roundtrip|ClusterAndMigration`,
	},
	{
		name:    "export",
		sources: `jobs/exporter/ node/engine/bulk/ data/keyspace/export.go snapshot/logread/ data/rdb/ cmd/cli/exportcmd/`,
		tests:   `exporter/|/export_`,
	},
	{
		name:    "encryption and rotation",
		sources: `internal/crypto/ snapshot/keyring/ internal/etcd/etcdauth/ control/certs/ control/token/`,
		tests:   `encrypt|rotat|kms|tls|secured`,
	},
	{
		name:    "the guides",
		sources: `docs/guides/`,
		tests:   `TestGuide`,
	},
	{
		name: "redoubt server",
		sources: `server/ s3segments/bucketclock/ jobs/childexit/ control/agent/ cmd/cli/servercmd/
			cmd/cli/componentcmd/ cmd/cli/controlcmd/ cmd/cli/daemon/`,
		tests: `test/(servers|operator)/|installed`,
	},
	{
		name: "the control plane and Terraform",
		sources: `control/ provider/ cmd/cli/apicmd/ cmd/cli/managed/ cmd/cli/resource/
			cmd/terraform-provider-redoubt/`,
		tests: `control|terraform|provider/|console|delet`,
	},
	{
		name:    "health",
		sources: `jobs/admin/ control/health/ internal/telemetry/ relay/observer/`,
		tests:   `status|doctor|health|fitness|console|probe|drills|outages`,
	},
	{
		name:    "redoubt dev",
		sources: `dev/ cmd/cli/devcmd/`,
		tests:   `/dev_|test/regions/|test/golden/`,
	},
	{
		name: "upgrades",
		sources: `wal/ relay/channel/ node/upgrade.go node/startlevel.go control/*/upgrade.go control/reconcile/ cmd/cli/upgradecmd/
			test/testenv/released.go`,
		tests: `upgrade|level|previous|versions|WithTags|test/golden/`,
	},
	{
		name:    "released interfaces",
		sources: `cmd/ control/api/ control/client/ control/spec/ control/wire/ provider/ internal/config/ node/ops/`,
		tests:   `test/golden/`,
	},
}
