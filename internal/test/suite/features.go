package main

// features decides which long tests `make test-changed` runs, in addition to those of the changed packages.
// A test belongs to every feature that its package, its file or its name mentions.
var features = []feature{
	{
		name: "the log and failover",
		sources: `wal/ etcdfence/ s3segments/ node/*.go node/internal/engine/ node/internal/replica/ node/internal/coord/kept/
			internal/base/ internal/etcd/ internal/history/clusterlog/`,
		tests: `test/(faults|sim|s3usage)/|failover|crash|EtcdLeader|PausesOfEtcd|putback|owner|servers/waits_`,
	},
	{
		name: "connections and relays",
		sources: `node/internal/server/ node/internal/flow/ node/internal/forward/ node/internal/netio/ node/internal/pubsub/ node/internal/auth/ node/acl/
			node/resp/ node/endpoint/ control/relay/ internal/storage/replyset/ internal/base/floating/`,
		tests: `test/clients/|relay|connections|login|endpoint|FloatingIP|servers/waits_`,
	},
	{
		name: "commands and data types",
		sources: `node/command/ node/keyspace/ node/geo/ node/hyperloglog/ node/library/ node/internal/script/ node/internal/memory/
			internal/data/ internal/storage/listpack/ internal/storage/scriptset/`,
		tests: `TestClients|PythonAndJava|Libraries|roundtrip|RestoreEqualsModel`,
	},
	{
		name:    "search",
		sources: `node/internal/search/ internal/data/search/`,
		tests:   `search|clients/stores`,
	},
	{
		name: "shards",
		sources: `internal/slot/ node/cluster node/internal/cluster/ node/internal/coord/ node/internal/engine/moves internal/jobs/reshard/
			internal/control/etcdregistry/ internal/etcd/etcdset/ cmd/internal/cli/reshardcmd/ cmd/internal/cli/etcdcmd/`,
		tests: `shard|etcds|moves`,
	},
	{
		name: "snapshots and restores",
		sources: `snapshot/ control/backup/ node/internal/ops/snapshotter/ internal/jobs/restore/ internal/control/restore internal/jobs/changes/ internal/storage/autosnap/
			internal/history/snapsocket/ internal/history/log internal/dataset/keyfilter/ cmd/internal/cli/snapshotcmd/ cmd/internal/cli/restorecmd/`,
		tests: `snapshot|restore|backup|s3usage/start`,
	},
	{
		name: "verification and repair",
		sources: `node/internal/ops/verifier/ node/internal/ops/repair/ internal/history/verdict/ internal/history/scrub/ internal/bucket/damage/
			cmd/internal/cli/verifycmd/ cmd/internal/cli/repaircmd/`,
		tests: `verif|repair|scrub|damage|s3usage/idle`,
	},
	{
		name: "recovery",
		sources: `internal/jobs/recovery/ internal/control/controlstate/ internal/control/recoverall/
			internal/history/rescue/ internal/history/ownership/ cmd/internal/cli/recovercmd/`,
		tests: `recover|rebuild|putback|stale|runbook|test/operator/`,
	},
	{
		name: "regions",
		sources: `internal/jobs/region/ internal/region/ control/internal/regions/ node/internal/coord/standby/
			cmd/internal/cli/regioncmd/ cmd/internal/cli/mirrorcmd/ terraform/examples/two-regions/ docs/operating/regions docs/operating/disaster-recovery.md`,
		tests: `region|standby|mirror|switchover|runbook`,
	},
	{
		name: "import",
		sources: `internal/jobs/importer/ control/internal/imports/ node/internal/engine/bulk/ node/*/import.go internal/dataset/leftout/ internal/dataset/sourceindex/
			cmd/internal/cli/importcmd/`,
		tests: `import|roundtrip|ClusterAndMigration`,
	},
	{
		name:    "export",
		sources: `internal/jobs/exporter/ node/internal/engine/bulk/ node/keyspace/export.go internal/history/logread/ snapshot/rdb/ cmd/internal/cli/exportcmd/`,
		tests:   `exporter/|/export_`,
	},
	{
		name:    "encryption and rotation",
		sources: `internal/crypto/ internal/etcd/etcdauth/ control/certs/ control/token/`,
		tests:   `encrypt|rotat|kms|tls|secured`,
	},
	{
		name:    "the guides",
		sources: `docs/guides/`,
		tests:   `TestGuide`,
	},
	{
		name: "redoubt server",
		sources: `internal/server/ internal/bucket/bucketclock/ internal/jobs/childexit/ control/agent/ cmd/internal/cli/servercmd/
			cmd/internal/cli/componentcmd/ cmd/internal/cli/controlcmd/ cmd/internal/cli/daemon/`,
		tests: `test/(servers|operator)/|installed`,
	},
	{
		name: "the control plane and Terraform",
		sources: `control/ provider/ internal/control/storeaccess/ cmd/internal/cli/apicmd/ cmd/internal/cli/managed/ cmd/internal/cli/resource/
			cmd/terraform-provider-redoubt/`,
		tests: `control|terraform|provider/|console|delet`,
	},
	{
		name:    "health",
		sources: `internal/jobs/admin/ internal/health/ internal/telemetry/ node/observer/`,
		tests:   `status|doctor|health|fitness|console|probe|drills|outages`,
	},
	{
		name:    "redoubt dev",
		sources: `internal/dev/ cmd/internal/cli/devcmd/`,
		tests:   `/dev_|test/regions/|test/golden/`,
	},
	{
		name: "upgrades",
		sources: `internal/storage/level/ wal/ node/internal/forward/channel/ node/upgrade.go node/startlevel.go control/*/upgrade.go control/reconcile/ cmd/internal/cli/upgradecmd/
			internal/test/testenv/released.go`,
		tests: `upgrade|level|previous|versions|WithTags|test/golden/`,
	},
	{
		name:    "released interfaces",
		sources: `cmd/ control/api/ control/client/ control/spec/ control/wire/ provider/ internal/config/ node/internal/ops/`,
		tests:   `test/golden/`,
	},
}
