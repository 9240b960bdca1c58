package operator

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/rollout"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

// checkKeyRotation keeps a new master key from machines that were removed: it travels under the peer CA.
func (r rotation) checkKeyRotation() error {
	switch {
	case len(r.MasterKey) == 0:
		return roster.Refusal("the master key is in KMS, and no machine has held it: rotate it there, and the data keys with `redoubt wal rotate-key`")
	case r.RotatesCAs():
		return roster.Refusal("finish the rotation of the CAs first: run `redoubt server rotate ca --confirm`")
	case r.recovered():
		return roster.Refusal("servers that were removed or lost before the last recovery have held the CAs, and could obtain the new key with them: run `redoubt server rotate ca` first")
	case r.exposed():
		return roster.Refusal("a server that was removed has held the CAs, and could obtain the new key with them: run `redoubt server rotate ca` first")
	}
	return r.checkFinalized()
}

// stageKey adds a file's keys, whose first one is to become the master key.
func (r rotation) stageKey(f masterkey.File) (home.Secrets, error) {
	next, id := r.Secrets, f.Keys().ID()
	if err := r.checkKeyRotation(); err != nil {
		return next, err
	}
	if r.KeyFile().Has(id) && id != r.NextKey {
		return next, roster.Refusef("the installation has already had the key %s: give --out a file that does not exist", id)
	}
	next.MasterKey, next.NextKey = r.KeyFile().With(f).Encode(), id
	return next, nil
}

// nextKeyFile is what the operator must save.
func nextKeyFile(s home.Secrets) masterkey.File {
	next, others := s.KeyFile().Split(s.NextKey)
	return next.With(others)
}

// useKey takes the operator's copy of the new key.
func (r rotation) useKey(saved masterkey.File) (home.Secrets, error) {
	next := r.Secrets
	switch id := saved.Keys().ID(); {
	case r.NextKey == "":
		return next, roster.Refusal("no new master key is waiting: run `redoubt server rotate master-key --out FILE` first")
	case id != r.NextKey:
		return next, roster.Refusef("the file has the key %s, and the new master key is %s: --out writes that again", id, r.NextKey)
	case !saved.Covers(r.KeyFile()):
		return next, roster.Refusal("the file lacks former keys, which old backups need: write a complete one with --out, and save that")
	}
	next.MasterKey, next.NextKey, next.HeldKeys = nextKeyFile(r.Secrets).Encode(), "", r.KeyFile().Keys().IDs()
	return next, r.checkKeyRotation()
}

// pairedStores returns the mirror stores whose region follows or leads a cluster with the installation's key.
func (r rotation) pairedStores(key string) (names []string) {
	for _, c := range r.clusters {
		if region := rollout.StatusOf(c).Region; c.Spec.Mirrored() && c.Spec.EncryptionKey() == key && (c.Spec.Standby || region == nil || region.Generation > 0) {
			names = append(names, c.Spec.MirrorStore)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// StageMasterKey gives every machine a new master key, which nothing uses yet. An empty file stands for the key that is
// already waiting, or else a random one. save receives the new key file before any machine does.
func (in *Installation) StageMasterKey(ctx context.Context, f masterkey.File, save func(masterkey.File) error) (id string, _ error) {
	r, err := in.settle(ctx)
	switch {
	case err != nil, f.Keys() != nil:
	case r.NextKey != "":
		f = nextKeyFile(r.Secrets)
	default:
		f, err = masterkey.NewFile()
	}
	if err != nil {
		return "", err
	}
	next, err := r.stageKey(f)
	if err == nil {
		err = save(nextKeyFile(next))
	}
	if err == nil && next.NextKey != r.NextKey {
		r, err = in.step(ctx, "server.stage-key", next)
	}
	if err == nil && !slices.Contains(r.HeldKeys, next.NextKey) {
		r.HeldKeys = r.KeyFile().Keys().IDs()
		_, err = in.step(ctx, "server.publish-key", r.Secrets)
	}
	return next.NextKey, err
}

// UseMasterKey makes the staged key the master key, if the operator has saved it and, unless alone, the other region of
// every pair has it. It returns once each shard that this region writes has a new data key, and names those regions.
func (in *Installation) UseMasterKey(ctx context.Context, saved masterkey.File, alone bool) (regions []string, _ error) {
	r, err := in.settle(ctx)
	if err != nil {
		return nil, err
	}
	id := saved.Keys().ID()
	if !alone {
		regions = r.pairedStores(in.State.Shared.Key)
	}
	if repeated := r.NextKey == "" && id == r.KeyFile().Keys().ID() && slices.Contains(r.HeldKeys, id); !repeated {
		next, err := r.useKey(saved)
		if err == nil {
			_, err = in.step(ctx, "server.use-key", next, regions...)
		}
		if err != nil {
			return nil, err
		}
	}
	return regions, in.awaitClusters(ctx, func(ctx context.Context, c wire.Resource[spec.Cluster]) error { return in.checkDataKeys(ctx, c, id) })
}

// checkDataKeys returns an error until a cluster's primaries encrypt with data keys that a master key has wrapped.
func (in *Installation) checkDataKeys(ctx context.Context, c wire.Resource[spec.Cluster], masterKey string) error {
	status := rollout.StatusOf(c)
	if c.Spec.EncryptionKey() != in.State.Shared.Key || status.Region != nil && status.Region.Role == spec.RoleStandby {
		return nil
	}
	log := clusterlog.Open(in.etcd, nil, nil, c.Spec.Name, nil)
	for _, shard := range status.Shards {
		fence := log.Shard(shard.Number()).Fence
		stored, noKey := fence.DataKey(ctx)
		nodes, err := fence.Nodes(ctx)
		if err = cmp.Or(noKey, err); err != nil {
			return err
		}
		record, _ := keyring.ParseRecord(stored) // otherwise it names no master key
		used, why := false, "its primary"
		for _, n := range nodes {
			if n.Shard == shard.Number() {
				used, why = used || n.Encryption.Writes >= record.Generation, cmp.Or(n.Encryption.Waits, why)
			}
		}
		if !used || record.Wrapped.Key != masterKey {
			peers, _ := etcdfence.Roster(ctx, fence) // without it, the primary's own words remain
			return fmt.Errorf("the new data key of shard %d waits %s", shard.Number(), cmp.Or(describeOfflineWait(peers, masterKey, time.Now()), "for: "+why))
		}
	}
	return nil
}

// describeOfflineWait explains a wait that needs nothing from the operator, given a shard's stored keyring.Roster.
// It returns "" unless all nodes that lack the master key are offline.
//
// Unless the control plane has seen such a node exit, it may only be partitioned, and must not return to a log that it
// cannot decrypt.
func describeOfflineWait(stored, masterKey string, now time.Time) string {
	known := keyring.NewRoster("", 0)
	if known.Restore(stored) != nil {
		return ""
	}
	var last keyring.Peer
	peers, _ := known.Peers(now)
	for _, p := range peers {
		switch {
		case p.MasterKey == masterKey:
		case p.OfflineUntil.IsZero():
			return ""
		case p.OfflineUntil.After(last.OfflineUntil):
			last = p
		}
	}
	if last.ID == "" {
		return ""
	}
	return fmt.Sprintf("until %s UTC, in case node %s returns with the former master key. This is normal after a node was lost, "+
		"and does not affect clients. The rotation then finishes by itself, even if you interrupt this command: repeat it to check",
		last.OfflineUntil.UTC().Format(time.TimeOnly), last.ID)
}
