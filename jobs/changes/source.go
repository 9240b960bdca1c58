package changes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

var (
	// ErrOptions is the error for what cannot work as it is asked for.
	ErrOptions = errors.New("invalid options")
	// ErrGone is the error for changes that were cleaned up.
	ErrGone = errors.New("the log does not reach back that far")
	// ErrOtherLog is the error for a position of another history.
	ErrOtherLog = errors.New("not in this log")
)

// Source is a cluster that changes are read from. It is safe for concurrent use.
type Source struct {
	cluster    *clusterlog.Cluster
	shard      int
	repairPoll time.Duration
}

// NewSource makes no request. shard is that of a standalone cluster, and must be 0 for a sharded one.
func NewSource(c *clusterlog.Cluster, shard int) *Source { return &Source{c, shard, defaultRepairPoll} }

// layout reads the cluster's shards. Error: ErrOptions if the source names one shard of several.
func (s *Source) layout(ctx context.Context) (clusterlog.Layout, error) {
	l, err := s.cluster.Layout(ctx)
	if l.Sharded() && s.shard != 0 {
		err = fmt.Errorf("%w: the cluster is sharded, and keys move between its shards: omit --shard to read all of them", ErrOptions)
	}
	return l.OrStandalone(s.shard), err
}

// shardLog is the history of one shard, with the searches of this package.
type shardLog struct{ clusterlog.Shard }

func (s *Source) logOf(ctx context.Context, entry *etcdfence.ShardEntry) (shardLog, error) {
	shard, err := s.cluster.ShardOf(ctx, entry)
	return shardLog{shard}, err
}

// Limits of Options.
const (
	// DefaultMaxValue is Options.MaxValue when it is not set.
	DefaultMaxValue = 1 << 20

	maxPatterns = 256
	maxPattern  = 4096
)

// Options say what a stream has.
type Options struct {
	From  Start
	Match []string // patterns as of KEYS, of which a key must match one; none: all keys
	DBs   []int    // none: all
	// Values adds what keys hold after each change. The selected keys are kept in memory for that.
	Values bool
	// Deltas adds to each effect the parts of keys that it changed. It keeps them in memory too, and excludes Values.
	Deltas bool
	// MaxValue is the memory in bytes beyond which a key's value is left out: a large hash would be repeated for each
	// of its fields.
	MaxValue int64
	// Snapshot begins with all that exists at From, unless that is a Position, which says itself what is left to do.
	Snapshot bool
	// Once ends the stream where the log ends when it is opened.
	Once bool
	// Budget limits the memory for Values, Deltas and Snapshot. May be nil.
	Budget *Budget
	// TempDir is where keys are sorted for a snapshot, or measured for the Budget; "" is the system's.
	TempDir string
	// Progress is told what opening the stream is busy with. May be nil.
	Progress func(text string)
}

// keepsData reports whether the stream maintains a copy of the selected keys for as long as it runs.
func (o Options) keepsData() bool { return o.Values || o.Deltas }

// LoadsData reports whether the options need the shard's data, not only its log. So does a Position within a snapshot.
func (o Options) LoadsData() bool { return o.keepsData() || o.Snapshot }

// Check returns ErrOptions for what Open would refuse of any log.
func (o Options) Check() error {
	switch {
	case o.Values && o.Deltas:
		return fmt.Errorf("%w: choose either values or deltas", ErrOptions)
	case len(o.Match) > maxPatterns, slices.ContainsFunc(o.Match, func(p string) bool { return len(p) > maxPattern }):
		return fmt.Errorf("%w: specify at most %d patterns of at most %d bytes", ErrOptions, maxPatterns, maxPattern)
	case slices.Contains(o.Match, ""):
		return fmt.Errorf("%w: a pattern is empty; omit it to match all keys", ErrOptions)
	case len(o.DBs) > 0 && slices.Min(o.DBs) < 0:
		return fmt.Errorf("%w: databases are numbered from 0", ErrOptions)
	}
	return nil
}

// Describe names the stream that options make, wherever it begins. Sinks store the text with their position, and
// refuse another stream: it must stay the same in later versions.
func (o Options) Describe(cluster string, shard int) string {
	text := fmt.Sprintf("--cluster %s --shard %d", cluster, shard)
	for _, p := range slices.Compact(slices.Sorted(slices.Values(o.Match))) {
		text += fmt.Sprintf(" --match %+q", p)
	}
	for _, db := range slices.Compact(slices.Sorted(slices.Values(o.DBs))) {
		text += fmt.Sprintf(" --db %d", db)
	}
	if o.Values {
		text += " --values"
	}
	if o.Deltas {
		text += " --deltas"
	}
	return text
}

// Describe is Options.Describe for the source's cluster.
func (s *Source) Describe(o Options) string { return o.Describe(s.cluster.Name, s.shard) }
