package fitness

import (
	"cmp"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

const (
	anyPromotion = Promote | PromoteAndEvict
	// fullCacheShare is the fraction of its limit by which a full cache may exceed that limit between evictions.
	fullCacheShare = 20
)

// Check compares a standby with its source. Either report may be nil. The source's counts at any age, because it may
// be the last one of a region that is lost.
func Check(source, standby *Report, now time.Time) (all Findings) {
	switch {
	case standby == nil:
		all.unknown("the standby has not reported; its mirror may be stopped")
		return all
	case now.Sub(standby.Time) > MaxAge:
		all.unknown("the standby has not reported since %s", standby.Time.UTC().Format(time.RFC3339))
		return all
	case source == nil:
		all.unknown("the primary region has not reported, so its settings were not compared")
	case source.Fate == Replaced:
		all.add(Switchover, "the primary region now has an unrelated cluster with this name, which will never follow this one. "+
			"After a promotion, both regions would accept writes: delete that cluster first, or delete this standby")
	case source.Fate == Deleted:
		all.warn("the cluster was deleted from the primary region's bucket. If it no longer runs there, promote this standby to continue with its data")
	default:
		all.checkProtection(source.Protected, standby.Protected)
	}
	for _, s := range standby.Shards {
		from := source.shard(s.Number)
		all.checkDecryption(s)
		all.checkBucket(s)
		if len(s.Nodes) == 0 {
			all.unknown("shard %d has no running node in the standby", s.Number)
		}
		for _, n := range s.Nodes {
			all.checkMemory(n, from.leader())
			all.checkProtocol(n, from)
			all.checkMasterKeys(n, s, from)
		}
	}
	if source != nil && source.Fate == "" {
		all.checkClients(source, standby)
	}
	if standby.UnownedSlots > 0 { // shards lag independently, so one may not have begun a move that another has finished
		all.warn("%d slots have no owner in the standby; their keys are unavailable until the mirror has caught up", standby.UnownedSlots)
	}
	if source != nil {
		all.nameCluster(cmp.Or(source.Cluster, standby.Cluster, "NAME"))
	}
	return all
}

// OutdatedRegion begins the finding of CheckRelease.
const OutdatedRegion = "the other region runs a release before 880de4ed"

// CheckRelease finds another region that cannot follow this one's heartbeats and reports. Its report may be nil.
func CheckRelease(other *Report) Findings {
	if other == nil || other.Rolling || other.Fate != "" {
		return nil
	}
	return Findings{{Severity: Unfit, Message: OutdatedRegion + ", and cannot read this region's heartbeats: upgrade it to 880de4ed"}}
}

// nameCluster completes the commands that the findings recommend.
func (all Findings) nameCluster(name string) {
	for i, f := range all {
		all[i].Message = strings.ReplaceAll(f.Message, "cluster update NAME ", "cluster update "+name+" ")
	}
}

// checkProtection finds deletion protection that a change of roles would remove from the primary, or has removed.
func (all *Findings) checkProtection(source, standby *bool) {
	const remedy = "set it there with `redoubt cluster update NAME --deletion-protection`"
	switch {
	case source == nil || standby == nil || *source == *standby:
	case *source:
		all.warn("the primary has deletion protection, but the standby does not, even after it takes over: %s", remedy)
	default:
		all.warn("the standby has deletion protection, but the primary does not: %s", remedy)
	}
}

// checkDecryption finds a shard of which no node can read the newest data key. A running node outranks one that has exited.
func (all *Findings) checkDecryption(s Shard) {
	if s.Holds(max(s.Key.Generation, 1)) {
		return
	}
	var why string
	if !s.Holds(1) {
		why = s.KeyError
	}
	for _, n := range s.Nodes {
		if n.KeyError != "" {
			why = n.KeyError
		} else if n.lacks(s.Key.MasterKey) {
			why = n.ID + " does not have " + s.Key.MasterKey
		}
	}
	if why != "" {
		all.add(Pair|Switchover|anyPromotion, "shard %d cannot be decrypted in the standby (%s); start its nodes with the primary region's master key, or with its --kms-key-arn if the cluster has its own. "+
			"On a server, delete an unfinished standby and run `redoubt server rotate master-key --from FILE`", s.Number, why)
	}
}

func (all *Findings) checkBucket(s Shard) {
	const remedy = "Do not restart its nodes. Run `redoubt verify --only storage` in the primary region, or `redoubt snapshot create --from-node NODE` in the standby"
	switch b := s.Bucket; {
	case b == nil:
		all.unknown("shard %d was not examined in the standby's bucket", s.Number)
	case b.Missing > 0:
		all.add(Switchover|anyPromotion, "the standby's bucket lacks entry %d of shard %d. %s", b.Missing, s.Number, remedy)
	case b.Damage != "": // only the source's mirror withdraws a scrub's finding, so it must not block a promotion
		all.add(Switchover, "shard %d is damaged in the standby's bucket (%s). %s", s.Number, b.Damage, remedy)
	}
}

// checkMemory finds a node that would evict keys, or refuse writes, where its source does not.
func (all *Findings) checkMemory(n, source Node) {
	if n.Policy == "" {
		all.unknown("%s in the standby has not reported its memory; it runs version %s", n.ID, n.Version)
		return
	}
	if n.MaxMemory == 0 {
		return
	}
	known := source.Policy != ""
	smaller := known && (source.MaxMemory == 0 || n.MaxMemory < source.MaxMemory)
	needed := max(n.UsedMemory, source.UsedMemory)
	exceeds := func(used int64) bool {
		if known {
			return used > n.MaxMemory && (smaller || n.evicts() && !source.evicts())
		}
		return used > n.MaxMemory+n.MaxMemory/fullCacheShare
	}
	const tooSmall = "%s in the standby has a maxmemory of %s for %s of data, and would %s; raise its maxmemory or node memory"
	switch limit := size(n.MaxMemory); {
	case exceeds(needed) && n.evicts():
		blocks := Switchover
		if exceeds(n.UsedMemory) {
			blocks |= Promote
		}
		all.add(blocks, tooSmall, n.ID, limit, size(needed), "evict keys")
	case exceeds(needed):
		all.add(Switchover, tooSmall, n.ID, limit, size(needed), "refuse writes")
	case smaller:
		all.warn("%s in the standby has a lower maxmemory than its source: %s, for %s of data", n.ID, limit, size(needed))
	}
}

// checkProtocol finds a node that cannot serve the source's clients, or read its log.
func (all *Findings) checkProtocol(n Node, from Shard) {
	switch source := from.leader(); {
	case source.Cluster && !n.Cluster:
		all.add(Switchover, "%s in the standby is not in cluster mode, unlike its source; set its cluster-enabled, or the cluster's cluster_mode", n.ID)
	case source.Standalone && !n.Standalone:
		all.warn("%s in the standby is in cluster mode, and its source serves standalone clients", n.ID)
	}
	if n.Reads < from.Level {
		all.add(Switchover, "%s in the standby runs version %s, which cannot read format level %d; upgrade it", n.ID, n.Version, from.Level)
	}
}

// LacksKey is part of each finding about a master key that a standby's node lacks. Health recognizes it in the reports
// of primaries of any version.
const LacksKey = "in the standby does not have the master key"

// checkMasterKeys finds a node that a rotation has not reached.
func (all *Findings) checkMasterKeys(n Node, s, from Shard) {
	current, next := s.Key, from.leader().MasterKey
	if from.Key.Generation > current.Generation {
		current = from.Key
	}
	const lacking = "%s " + LacksKey + " %s; add it there"
	switch {
	case n.lacks(current.MasterKey):
		all.add(Switchover, lacking, n.ID, current.MasterKey)
	case current.MasterKey == "" || masterkey.Same(n.MasterKey, current.MasterKey):
	case s.Bucket != nil && hasKey(s.Bucket.FormerKeys, n.MasterKey):
		all.add(Switchover, "%s in the standby would return to the former master key %s; finish the rotation to %s there", n.ID, n.MasterKey, current.MasterKey)
	default:
		all.warn("%s in the standby would change the master key from %s to %s", n.ID, current.MasterKey, n.MasterKey)
	}
	if next != current.MasterKey && n.lacks(next) {
		all.add(RotateKey, lacking, n.ID, next)
	}
}

func size(n int64) string { return bytesize.Size(n).Human() }
