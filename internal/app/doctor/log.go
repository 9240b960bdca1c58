package doctor

import (
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/telemetry/condition"
)

// Log is a shard's log.
type Log struct {
	Shard   int
	Foreign error    // etcd and object storage do not belong together
	Missing string   // what a node that starts would not find, and how to save it
	Damage  []string // found on the walk along the checksum chain
	Walked  bool     // every entry was read
	Entries uint64   // how many those were
	Err     error    // what kept the checks from finishing
	// OldDamage is set if there is damage before the newest intact snapshot, which Scrub reports.
	OldDamage bool
	// Unreadable are the objects that the store does not deliver, with the reason.
	Unreadable []string
}

// Judge adds the findings on the log.
func (l Log) Judge(r *Report) {
	before, name := len(*r), fmt.Sprintf("the log of shard %d", l.Shard)
	if l.Foreign != nil {
		r.Add(Problem, AreaLog, l.Foreign.Error(), "Check --cluster, --etcd and --store. If they are correct, do not delete anything, and read `redoubt recover --help`.")
	}
	if l.Missing != "" {
		r.Add(Problem, AreaLog, name+" is missing "+l.Missing, "Do not restart nodes until that is done, and stop whatever is deleting objects.")
	}
	if len(l.Damage) > 0 {
		r.Add(Problem, AreaLog, fmt.Sprintf("%s is damaged (finding 1 of %d): %s", name, len(l.Damage), l.Damage[0]),
			"Do not restart nodes. Save the data with `redoubt snapshot create --from-node NODE`; `redoubt wal verify` lists all damage.")
	}
	if len(l.Unreadable) > 0 {
		r.Add(Problem, AreaLog, fmt.Sprintf("%s cannot be read completely (finding 1 of %d): %s", name, len(l.Unreadable), l.Unreadable[0]),
			"Do not restart nodes. Run `redoubt verify --only storage`, after which a node saves its data if that depends on the object. "+checkUnreadable)
	}
	if l.Err != nil {
		r.Add(Unchecked, AreaLog, fmt.Sprintf("%s: %v", name, l.Err), "Fix the error, then run `redoubt wal verify`.")
	}
	if l.OldDamage {
		return
	}
	if l.Walked {
		r.okSince(before, AreaLog, "%s is intact: the checksum chain holds, entries read: %d", name, l.Entries)
	} else {
		r.okSince(before, AreaLog, "%s has no missing segments; their contents were not read", name)
	}
}

// Snapshot is a shard's newest snapshot.
type Snapshot struct {
	Shard  int
	Name   string        // "": there is none
	Age    time.Duration // of the shard, if there is none
	Behind uint64        // entries that were written since
	MaxAge time.Duration
}

// Judge adds the finding on the snapshot's age.
func (s Snapshot) Judge(r *Report) {
	text := fmt.Sprintf("the newest snapshot of shard %d, %s, is %s old; entries since: %d", s.Shard, s.Name, roughly(s.Age), s.Behind)
	if s.Name == "" {
		text = fmt.Sprintf("shard %d is %s old and has no snapshot yet", s.Shard, roughly(s.Age))
	}
	if s.Age > s.MaxAge && s.Behind > 0 {
		r.flag(condition.BackupOld, Warning, AreaSnapshots, text, "Run `redoubt snapshot create`. The INFO field snapshots_by shows what should have created one.")
		return
	}
	r.ok(AreaSnapshots, "%s", text)
}
