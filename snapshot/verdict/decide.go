package verdict

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Decide sets the Outcome and each node's Differs. totals has the checksums of Nodes, and then that of storage if it
// was rebuilt.
func (v *Verdict) Decide(totals []uint64) {
	primary, replicas, right := totals[0], totals[1:len(v.Nodes)], totals[0]
	if v.Storage.Unreplayable {
		for slices.Contains(totals, right) {
			right++
		}
	} else if v.Storage.Compared {
		right = totals[len(v.Nodes)]
	}
	withPrimary, withStorage := slices.Contains(replicas, primary), slices.Contains(replicas, right)
	switch {
	case slices.Min(totals) == slices.Max(totals) && primary == right:
		v.Outcome = Equal
	case !v.Storage.Compared:
		v.Outcome = Undecided
	case primary == right:
		v.Outcome = ReplicaDiffers
	case withPrimary == withStorage:
		v.Outcome = Undecided
	case withStorage:
		v.Outcome = PrimaryDiffers
	case !v.Storage.suspect():
		v.Outcome = Undecided
	default:
		v.Outcome, right = StorageDiffers, primary
	}
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Differs = totals[i] != right; n.Differs && n.Led && v.Outcome == ReplicaDiffers {
			v.Outcome = Undecided
		}
	}
}

// Confirms reports whether v blames the same copies of the data as an earlier comparison.
func (v *Verdict) Confirms(earlier *Verdict) bool {
	return v.Outcome == earlier.Outcome && v.Storage.Unreplayable == earlier.Storage.Unreplayable && slices.Equal(v.differing(), earlier.differing())
}

func (v *Verdict) differing() []Node {
	return slices.DeleteFunc(slices.Clone(v.Nodes), func(n Node) bool { return !n.Differs })
}

// NeedsOperator reports whether the primary's data is in doubt, which nothing repairs automatically. v may be nil.
func (v *Verdict) NeedsOperator() bool {
	return v != nil && (v.Outcome == PrimaryDiffers || v.Outcome == Undecided)
}

// Disputes reports whether a primary's copy of the data awaits the operator's decision. A failover does not make that. v may be nil.
func (v *Verdict) Disputes(id string, data uint64) bool {
	return v.NeedsOperator() && slices.Contains(v.Nodes, Node{ID: id, Data: data, Led: true, Differs: true})
}

// Summary says in a clause which party differs.
func (v *Verdict) Summary() string {
	var ids []string
	for _, n := range v.differing() {
		ids = append(ids, n.ID)
	}
	memory := "the memory of " + strings.Join(ids, ", ")
	switch {
	case v.Outcome == Equal:
		return "memory and storage are equal"
	case v.Storage.Unreplayable:
		return "the log has an entry that cannot be applied, so no node could start from storage"
	case len(v.Inconsistent) > 0:
		return "the memory of " + strings.Join(v.Inconsistent, ", ") + " is inconsistent: an index or another secondary structure contradicts the data"
	case v.Outcome == ReplicaDiffers:
		return memory + " differs from the primary and storage"
	case v.Outcome == PrimaryDiffers && len(ids) > 0:
		return "the memory of " + ids[0] + ", compared as the primary, differs from a replica and storage"
	case v.Outcome == StorageDiffers:
		return "storage (snapshot " + v.Storage.Snapshot + " and the later log) differs from the primary and a replica"
	case v.Storage.Compared:
		return memory + " differs from storage, and either may be right"
	}
	return memory + " differs from the primary, and storage could not be read"
}

// Advice says what follows from a difference in a shard.
func (v *Verdict) Advice(cluster string, shard int) string {
	verify := "`" + command("verify", cluster, shard) + "`"
	switch v.Outcome {
	case ReplicaDiffers:
		return "the replica reloads its data; check with " + verify + ", and test the machine's memory if it happens again"
	case StorageDiffers:
		return "do not restart nodes until a new snapshot has replaced it; check with " + verify +
			". In a standby whose primary region was repaired, run `" + command("repair", cluster, shard) + " --keep log` instead"
	}
	if len(v.Nodes) > 0 && slices.Contains(v.Inconsistent, v.Nodes[0].ID) && v.Storage.Compared && !v.Storage.Unreplayable {
		return "reload the primary with `" + command("repair", cluster, shard) + " --keep log`"
	}
	return "choose the data to keep with " + RepairCommands(cluster, shard)
}

// RepairCommands are the two commands that resolve a difference in a shard, each in backquotes.
func RepairCommands(cluster string, shard int) string {
	return fmt.Sprintf("`%[1]s --keep primary` or `%[1]s --keep log`", command("repair", cluster, shard))
}

func command(name, cluster string, shard int) string {
	return withCluster(fmt.Sprintf("redoubt %s --shard %d", name, shard), cluster)
}

func withCluster(line, cluster string) string {
	if cluster == "" || cluster == "dev" || strings.Contains(line, "--cluster") { // commands find a `redoubt dev` by its directory
		return line
	}
	return line + " --cluster " + cluster
}

// advised matches the commands of verification in advice.
var advised = regexp.MustCompile("`redoubt (verify|repair)\\b[^`]*")

// NameCluster adds --cluster to those commands, so that they run as they are printed.
func NameCluster(advice, cluster string) string {
	return advised.ReplaceAllStringFunc(advice, func(line string) string { return withCluster(line, cluster) })
}
