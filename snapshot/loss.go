package snapshot

import (
	"fmt"
	"strings"

	"github.com/redoubtdb/redoubt/s3segments"
)

// Loss is what a node that starts now would miss of a shard's log: entries that are
// neither in a snapshot nor in a segment, though they were sealed. Nodes that run hold
// what they did; Repo.CreateFromNode saves it.
type Loss struct {
	// From is what a node would begin with: a snapshot, or the start of the log.
	From string
	// Missing are the entries, in order.
	Missing []s3segments.Range
	// Damaged are the keys of segments that are there and cannot be read.
	Damaged []string
}

// Entries is how many are missing.
func (l *Loss) Entries() uint64 {
	var n uint64
	for _, r := range l.Missing {
		n += r.Entries()
	}
	return n
}

// Last is the last entry that is missing. Only who has applied it can make up for it.
func (l *Loss) Last() uint64 { return l.Missing[len(l.Missing)-1].Last }

// maxNamed bounds the runs of entries that a text names.
const maxNamed = 5

// Ranges names the missing entries, as in "4 to 7, 12".
func (l *Loss) Ranges() string {
	var names []string
	for i, r := range l.Missing {
		if i == maxNamed {
			names = append(names, fmt.Sprintf("and more up to %d", l.Last()))
			break
		}
		names = append(names, r.String())
	}
	return strings.Join(names, ", ")
}

func (l *Loss) String() string {
	s := fmt.Sprintf("entries %s are missing from the segments after %s", l.Ranges(), l.From)
	if len(l.Damaged) > 0 {
		s += "; damaged: " + strings.Join(l.Damaged, ", ")
	}
	return s
}
