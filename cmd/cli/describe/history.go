package describe

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/internal/config/autosnap"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// OwnerError adds advice to the error for a prefix that belongs to another cluster. Other errors are unchanged.
func OwnerError(err error) error {
	if !errors.Is(err, s3segments.ErrNotOwner) {
		return err
	}
	return fmt.Errorf("%w.\nTwo clusters cannot share a prefix. If the other cluster should keep it, give this one a different --cluster or\n"+
		"--store. Otherwise, `redoubt recover --keep-etcd` assigns the prefix to this cluster and shuts the other one down;\n"+
		"run it with --dry-run first", err)
}

// Recoveries describes each recovered shard, and then a sharded cluster as a whole.
func Recoveries(r *recovery.Result, dryRun bool) string {
	var parts []string
	for _, shard := range r.Shards {
		parts = append(parts, describeRecovery(shard, dryRun))
	}
	return strings.Join(append(parts, RecoveredTopology(r, dryRun)...), "\n\n")
}

// RecoveredTopology describes what a recovery means for a sharded cluster as a whole.
func RecoveredTopology(r *recovery.Result, dryRun bool) (parts []string) {
	if r.TopologyRebuilt && dryRun {
		parts = append(parts, fmt.Sprintf("The list of shards would be rebuilt from their logs: %v.", r.Members))
	} else if r.TopologyRebuilt {
		parts = append(parts, fmt.Sprintf("The list of shards is rebuilt from their logs: %v. If a resharding was in progress, start it again.", r.Members))
	}
	if len(r.Intact) > 0 {
		parts = append(parts, fmt.Sprintf("Shards %v need no recovery and keep their log heads.", r.Intact))
	}
	if len(r.Removed) > 0 {
		parts = append(parts, fmt.Sprintf("Shards %v were removed by resharding. Do not start their nodes.", r.Removed))
	}
	for _, note := range r.Notes {
		parts = append(parts, "Note: "+note+".")
	}
	return parts
}

// describeRecovery says exactly what a recovery gives back and what not.
func describeRecovery(r *snapshot.Recovered, dryRun bool) string {
	if r.Digest == "" && !r.KeptEtcd {
		return fmt.Sprintf("Shard %d has no log in object storage, and starts empty. Any writes to it are lost.", r.Shard)
	}
	var b strings.Builder
	did := "Recovered"
	if dryRun {
		did = "Would recover"
	}
	from := "the start of the log"
	if r.Snapshot != "" {
		from = "snapshot " + r.Snapshot
	}
	if r.KeptEtcd {
		fmt.Fprintf(&b, "Shard %d continues from the log in etcd:\n", r.Shard)
	} else {
		fmt.Fprintf(&b, "%s shard %d from %s and %s after it:\n", did, r.Shard, from, output.Plural(len(r.Segments), "segment", "segments"))
	}
	fmt.Fprintf(&b, "  last entry    %d, written %s\n", r.Position.Seq, output.Time(r.EntryTime))
	fmt.Fprintf(&b, "  checksum      %016x under epoch %d\n", r.Position.Chain, r.Position.Epoch)
	if !r.KeptEtcd {
		fmt.Fprintf(&b, "  data          %s, digest %s\n", output.Plural(r.Keys, "key", "keys"), r.Digest)
	}
	fmt.Fprintf(&b, "  next epoch    above %d\n", r.EpochBase)
	for _, why := range r.Refused {
		fmt.Fprintf(&b, "  skipped       %s\n", why)
	}
	for _, s := range r.BeyondSnapshots {
		fmt.Fprintf(&b, "  abandoned     snapshot %s\n", s.Name)
	}
	for _, s := range r.BeyondSegments {
		fmt.Fprintf(&b, "  abandoned     %s\n", s.Key)
	}
	if r.FromNode && !r.KeptEtcd {
		// The node may have accepted more writes afterwards: automatic snapshots can come from memory too.
		b.WriteString("That snapshot has what one node had applied when its memory was saved.\n")
	}
	if r.KeptEtcd {
		b.WriteString("The whole log in etcd is kept.")
	} else {
		b.WriteString("If writes were acknowledged after that entry, they are lost. Segments and snapshots cannot\nshow whether there were any.")
	}
	b.WriteString(Aside(r.Aside))
	return b.String()
}

// Aside says what becomes of that which the shard does not go on with.
func Aside(a *snapshot.Aside) string {
	if a == nil {
		return ""
	}
	what := "snapshots"
	if a.Last > 0 {
		what = fmt.Sprintf("entries %d to %d", a.First, a.Last)
	}
	text := fmt.Sprintf("\n\nThe recovered shard excludes %s, which also contain acknowledged writes.\n", what)
	switch {
	case a.Name == "":
		return text + "They would be set aside under the cluster's aside/ prefix."
	case a.Last == 0:
		return text + "They were set aside in " + a.URL + "."
	}
	return text + fmt.Sprintf("They were set aside in %s. To read them:\n  %s wal cat --aside %s", a.URL, output.ProgramName(), a.Name)
}

// Import prints the summary of a file import.
func Import(w io.Writer, in *snapshot.Imported, took time.Duration) {
	keys, into := 0, ""
	for i := range in.Manifest.Shards {
		keys += in.Manifest.Shards[i].Keys
	}
	if n := len(in.Manifest.Shards); n > 1 {
		into = fmt.Sprintf(" into %d shards", n)
	}
	fmt.Fprintf(w, "Imported %s%s as snapshot %s (took %s).\n", output.Plural(keys, "key", "keys"), into, in.Manifest.Name, output.Duration(took))
	for _, note := range in.Notes {
		fmt.Fprintf(w, "Note: %s.\n", note)
	}
	if in.Expired > 0 {
		fmt.Fprintf(w, "Skipped: %s.\n", output.Plural(in.Expired, "expired key", "expired keys"))
	}
	if in.Empty > 0 {
		fmt.Fprintf(w, "Skipped: %s.\n", output.Plural(in.Empty, "empty key", "empty keys"))
	}
}

// Reach describes the oldest restorable time.
func Reach(r *snapshot.Reach, now time.Time) string {
	return fmt.Sprintf("any moment since %v, %s", r, output.Age(r.Time, now))
}

// Retention formats a retention as its flag, followed by any size limit.
func Retention(r snapshot.Retention) string {
	text := "--" + flags.Retention + " " + autosnap.FormatRetention(r.For)
	if r.For > 0 && r.MaxBytes > 0 {
		text += ", within " + output.Size(r.MaxBytes)
	}
	return text
}

// Origin describes the client or process that made a change.
func Origin(by wal.Origin) string {
	if by.Cause != wal.ByClient {
		return by.Cause.String()
	}
	text := fmt.Sprintf("user %s from %s", by.User, by.Address)
	if by.Client != "" {
		text += ", client " + by.Client
	}
	return printable.Line(text)
}
