package importer

import (
	"regexp"
	"slices"

	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

// The atomic slot migrations of Valkey 9 (CLUSTER MIGRATESLOTS) and Redis 8.4 (CLUSTER MIGRATION) do not show in
// CLUSTER NODES until they have ended. Meanwhile the snapshots of two shards have the same keys.

// hasMigrationLink reports whether a Valkey primary is sending or receiving slots. It needs no permission beyond INFO.
func hasMigrationLink(in wire.Info) bool {
	return in.Int("mem_cluster_slot_import")+in.Int("mem_cluster_slot_export") > 0
}

var activeRedisMigration = regexp.MustCompile(`(?m)^cluster_slot_migration_active_(tasks|trim_running):[1-9]`)

// checkNoMigration returns errSlotsMove during an atomic migration. A server may refuse to say.
func checkNoMigration(conn *wire.Conn, in wire.Info) error {
	question := "INFO"
	if in["valkey_version"] != "" {
		question = "GETSLOTMIGRATIONS"
	}
	r, err := conn.Do("CLUSTER", question)
	if err != nil && !wire.Refused(err) {
		return err
	}
	active := hasMigrationLink(in) || activeRedisMigration.Match(r.Text)
	for _, job := range r.List {
		active = active || !slices.Contains([]string{"success", "failed", "cancelled"}, job.Field("state").String())
	}
	if active {
		return errSlotsMove
	}
	return nil
}
