package health

import (
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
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
	// OldDamage is set if there is damage before the newest intact snapshot, which the scrub reports.
	OldDamage bool
	// Unreadable are the objects that the store does not deliver, with the reason.
	Unreadable []string
	// DataKey says what is wrong with the object of the newest data key.
	DataKey string
}

func (l Log) check(s subject) {
	before, name := s.count(), fmt.Sprintf("the log of shard %d", l.Shard)
	if l.Foreign != nil {
		s.advise(condition.HistoryMismatch, critical, l.Foreign.Error(), "Check --cluster, --etcd and --store. If they are correct, do not delete anything, and read `redoubt recover --help`.")
	}
	if l.Missing != "" {
		s.advise(condition.LogIncomplete, critical, name+" is missing "+l.Missing, "Do not restart nodes until that is done, and stop whatever is deleting objects.")
	}
	if l.DataKey != "" {
		s.advise(condition.StorageDamaged, critical, fmt.Sprintf("the data key of shard %d is damaged: %s", l.Shard, l.DataKey), dataKeyAdvice)
	}
	if len(l.Damage) > 0 {
		s.advise(condition.StorageDamaged, critical, fmt.Sprintf("%s is damaged (finding 1 of %d): %s", name, len(l.Damage), l.Damage[0]),
			"Do not restart nodes. Save the data with `redoubt snapshot create --from-node NODE`; `redoubt wal verify` lists all damage.")
	}
	if len(l.Unreadable) > 0 {
		s.advise(condition.StorageDamaged, critical, fmt.Sprintf("%s cannot be read completely (finding 1 of %d): %s", name, len(l.Unreadable), l.Unreadable[0]),
			"Do not restart nodes. Run `redoubt verify --only storage`, after which a node saves its data if that depends on the object. "+checkUnreadable)
	}
	if l.Err != nil {
		s.unchecked(fmt.Sprintf("%s: %v", name, l.Err), "Fix the error, then run `redoubt wal verify`.")
	}
	if l.OldDamage {
		return
	}
	if l.Walked {
		s.passSince(before, "%s is intact: the checksum chain holds, entries read: %d", name, l.Entries)
	} else {
		s.passSince(before, "%s has no missing segments; their contents were not read", name)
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

func (n Snapshot) check(s subject) {
	text := fmt.Sprintf("the newest snapshot of shard %d, %s, is %s old; entries since: %d", n.Shard, n.Name, roughly(n.Age), n.Behind)
	if n.Name == "" {
		text = fmt.Sprintf("shard %d is %s old and has no snapshot yet", n.Shard, roughly(n.Age))
	}
	if n.Age > n.MaxAge && n.Behind > 0 {
		s.add(condition.BackupOld, warning, "%s", text)
		return
	}
	s.pass("%s", text)
}
