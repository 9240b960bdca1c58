package childexit

import (
	"slices"
	"strings"
)

// legacyMessages are the permanent errors as printed by the last version that ignores Env. The list is frozen: it does
// not follow new or reworded errors.
var legacyMessages = []string{
	"rdb: corrupt file",
	"rdb: newer version than this redoubt reads",
	"rdb: unsupported content",
	"rdb: string is too large",
	"rdb: duplicate key",
	"snapshot: newer format than this version of redoubt reads",
	"snapshot: name is taken",
	"snapshot: etcd was restored from a backup",
	"snapshot: the log has diverged into two histories",
	"snapshot: object storage holds data of a shard that etcd does not know",
	"snapshot: that point in time cannot be restored",
	"command: effect cannot be applied",
	"wal: newer format than this version of redoubt reads",
	"s3segments: the shard's objects belong to another etcd",
	"the cluster is sharded",
}

func isPermanentLegacyMessage(message string) bool {
	return slices.ContainsFunc(legacyMessages, func(text string) bool { return strings.Contains(message, text) })
}
