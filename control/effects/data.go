package effects

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/config/autosnap"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/region/mirror"
)

func (s State) maxMemory() bytesize.Size { return spec.MaxMemory(s.DefaultsVersion, s.NodeMemory) }

func (s State) mirrorRetention() time.Duration {
	if d, err := autosnap.ParseRetention(s.MirrorRetention); err == nil && s.MirrorRetention != "" {
		return d
	}
	return mirror.DefaultRetention.Log.For
}

// setting returns a parameter before and after the change. Where the cluster sets none, the nodes may have it from
// their hosts, so their report counts before the default. reported may be nil.
func (c Change) setting(name string, reported func(etcdfence.NodeInfo) string) (before, after config.Value) {
	s := config.Lookup(name)
	fallback := s.Default
	if c.Before.Settings[name] == "" && reported != nil {
		for _, n := range c.Nodes {
			fallback = cmp.Or(reported(n), fallback)
		}
	}
	before, _ = s.Kind.Parse(cmp.Or(c.Before.Settings[name], fallback)) // all were validated
	after, _ = s.Kind.Parse(cmp.Or(c.After.Settings[name], fallback))
	return before, after
}

// memory says what happens to data that no longer fits.
func (c Change) memory(l *list) {
	was, policy := c.setting("maxmemory-policy", func(n etcdfence.NodeInfo) string { return n.Memory.Policy })
	evicts, room := policy.Text != "noeviction", c.After.maxMemory()
	shrinks, merges := room < c.Before.maxMemory(), c.After.NumShards < c.Before.NumShards
	evictsMore := evicts && was.Text == "noeviction" || strings.HasPrefix(was.Text, "volatile") && strings.HasPrefix(policy.Text, "allkeys")
	if evictsMore {
		l.add(wire.EffectRisk, "", "Under %s, a full node evicts keys that %s keeps. Setting the old policy again does not bring them back.", policy.Text, was.Text)
	}
	need := DataPerShard(c.Nodes, max(c.Before.NumShards, 1), max(c.After.NumShards, 1))
	sizes := fmt.Sprintf("A shard needs %s, but nodes of %s have room for %s", need.Human(), c.After.NodeMemory.Human(), room.Human())
	switch {
	case !shrinks && !merges && !evictsMore:
	case need == 0 && shrinks:
		l.add(wire.EffectRisk, "node_memory", "No node reports the size of its data. Beyond %s per shard, keys are evicted or writes are rejected.", room.Human())
	case need <= room:
	case isStandby(c.Status):
		l.add(wire.EffectRisk, "node_memory", "%s: the standby may run out of memory.", sizes)
	case merges && !shrinks:
		l.add(wire.EffectRisk, "num_shards", "%s: the resharding cannot finish.", sizes)
	case !evicts:
		l.add(wire.EffectRisk, "node_memory", "%s: writes are rejected, and nodes may run out of memory.", sizes)
	case strings.HasPrefix(policy.Text, "volatile"):
		l.addIrreversible(wire.EffectLoss, "node_memory", "%s: %s evicts up to %s of keys with a TTL, and then rejects writes.", sizes, policy.Text, (need - room).Human())
	default:
		l.addIrreversible(wire.EffectLoss, "node_memory", "%s: %s evicts about %d%% of the data.", sizes, policy.Text, max(int64(100*(need-room)/need), 1))
	}
}

// history says which backups a shorter retention deletes.
func (c Change) history(l *list) {
	if was, is := c.setting("log-retention", func(n etcdfence.NodeInfo) string { return n.LogRetention }); is.Int < was.Int {
		l.addIrreversible(wire.EffectLoss, "", "The point-in-time recovery window shrinks from %s to %s, and older history is deleted.", was.Text, is.Text)
	}
	if was, is := c.Before.SnapshotRetentionLimit, c.After.SnapshotRetentionLimit; is < was {
		l.addIrreversible(wire.EffectLoss, "snapshot_retention_limit", "The retention of scheduled snapshots shrinks from %d to %d days, and older ones are deleted.", was, is)
	}
	if was, is := c.Before.mirrorRetention(), c.After.mirrorRetention(); is < was && c.Before.Mirrored() && c.After.MirrorStore == c.Before.MirrorStore {
		l.addIrreversible(wire.EffectLoss, "mirror_retention", "The mirror's retention shrinks from %s to %s, and its older history is deleted.",
			autosnap.FormatRetention(was), autosnap.FormatRetention(is))
	}
}

// protection covers the mirror and encryption.
func (c Change) protection(l *list) {
	was, is := c.Before, c.After
	if was.Mirrored() && is.MirrorStore != was.MirrorStore {
		l.add(wire.EffectRisk, "mirror_store", "Mirror store %s gets no further writes. It keeps the copy that it has.", was.MirrorStore)
	}
	switch {
	case was.KMSKeyARN == is.KMSKeyARN:
	case was.KMSKeyARN == "":
		c.firstKey(l)
	default:
		l.add(wire.EffectChange, "kms_key_arn", "The key changes. Keep %s, because data that was written under it still needs it.", was.KMSKeyARN)
	}
	if was.EncryptSnapshots && !is.EncryptSnapshots {
		l.add(wire.EffectRisk, "encrypt_snapshots", "New snapshots are not encrypted.")
	}
}

// firstKey says when encryption begins, and what stays in clear text.
func (c Change) firstKey(l *list) {
	is := c.After
	begins := "this update has finished"
	if isStandby(c.Status) {
		begins = "both regions have the key"
		flags := "--kms-key-arn " + is.KMSKeyARN
		if is.EncryptSnapshots { // a standby's snapshots are copies of the primary's
			flags += " --encrypt-snapshots"
		}
		l.add(wire.EffectRisk, "kms_key_arn", "This cluster is a standby, so writes keep arriving in clear text until the primary has the key too. "+
			"Next, run `redoubt cluster update %s %s --wait` in the primary region.", is.Name, flags)
	}
	l.addIrreversible(wire.EffectChange, "kms_key_arn", "The log is encrypted once %s, so the cluster will always need a key. "+
		"Older snapshots and log segments stay readable without it: to remove them, see docs/operating/rotation.md#add-a-key-to-a-cluster.", begins)
	if !is.EncryptSnapshots {
		l.add(wire.EffectRisk, "encrypt_snapshots", "New snapshots are not encrypted either, so they stay readable without the key. To encrypt them, set --encrypt-snapshots.")
	}
}

// DataPerShard is the size of the largest shard, or the mean after a change in the number of shards.
func DataPerShard(nodes []etcdfence.NodeInfo, shardsBefore, shardsAfter int) bytesize.Size {
	used := map[int]int64{}
	for _, n := range nodes {
		used[n.Shard] = max(used[n.Shard], n.Memory.Used)
	}
	var largest, total int64
	for _, bytes := range used {
		largest, total = max(largest, bytes), total+bytes
	}
	if shardsBefore == shardsAfter {
		return bytesize.Size(largest)
	}
	return bytesize.Size(total / int64(shardsAfter))
}
