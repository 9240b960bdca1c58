package changes

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/wal"
)

// Position is a place between two changes. It has the running checksum, so no other log takes it for its own.
type Position struct {
	Entry wal.Position
	// Done is how many of the entry's units are behind; 0: all. With Snapshot it is how many libraries and keys of
	// the data after the entry are.
	Done     int
	Snapshot bool
	// Shards is set in a sharded cluster: the position in each shard's log, as text. Entry then has only a Seq, which is
	// the sum of theirs. It rises with every entry that a stream reads.
	Shards string
	// Repairs names the repairs that the stream began after, as text; see repairMarks. It is usually empty.
	Repairs string
}

// rank orders the positions of one entry.
func (p Position) rank() int {
	if p.Done == 0 && !p.Snapshot {
		return math.MaxInt
	}
	return p.Done
}

// Compare orders two positions of one stream. In a sharded cluster they must be of one run of it.
func (p Position) Compare(q Position) int {
	return cmp.Or(cmp.Compare(p.Entry.Seq, q.Entry.Seq), cmp.Compare(p.rank(), q.rank()))
}

// String is seq-epoch-checksum, followed by -uN within an entry and -sN within a snapshot. In a sharded cluster it
// is a list of shard:seq-epoch-checksum, separated by commas and followed by ",sN" within a snapshot.
// Repairs follows, as -rSHARD.TIME for each shard that has had one.
func (p Position) String() string { return p.place() + p.Repairs }

func (p Position) place() string {
	if p.Shards != "" && p.Snapshot {
		return p.Shards + ",s" + strconv.Itoa(p.Done)
	}
	if p.Shards != "" {
		return p.Shards
	}
	s := fmt.Sprintf("%d-%d-%016x", p.Entry.Seq, p.Entry.Epoch, p.Entry.Chain)
	switch {
	case p.Snapshot:
		return s + "-s" + strconv.Itoa(p.Done)
	case p.Done > 0:
		return s + "-u" + strconv.Itoa(p.Done)
	}
	return s
}

var positionText = regexp.MustCompile(`^(\d+)-(\d+)-([0-9a-f]{16})(?:-([us])(\d+))?$`)

// ParsePosition reads what String writes, and nothing else.
func ParsePosition(text string) (Position, error) {
	parse := parseLogPosition
	if strings.Contains(text, ":") {
		parse = parseShardedPosition
	}
	place, marks, _ := strings.Cut(text, repairSeparator)
	p, ok := parse(place)
	p.Repairs = parseRepairMarks(marks).String()
	if !ok || p.String() != text {
		return Position{}, fmt.Errorf("%.80q is not a valid position", text)
	}
	return p, nil
}

// parseLogPosition reads a position in one log.
func parseLogPosition(text string) (Position, bool) {
	if m := positionText.FindStringSubmatch(text); m != nil {
		p := Position{Snapshot: m[4] == "s"}
		// A number that is out of range does not print as it was given.
		p.Entry.Seq, _ = strconv.ParseUint(m[1], 10, 64)
		p.Entry.Epoch, _ = strconv.ParseInt(m[2], 10, 64)
		p.Entry.Chain, _ = strconv.ParseUint(m[3], 16, 64)
		p.Done, _ = strconv.Atoi(m[5])
		if p.String() == text && (p.Entry.Seq > 0 || p.Done == 0) {
			return p, true
		}
	}
	return Position{}, false
}

// MarshalText implements encoding.TextMarshaler.
func (p Position) MarshalText() ([]byte, error) { return []byte(p.String()), nil }
