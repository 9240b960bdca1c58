package member

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"sync"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
)

// These files are next to the raft log, so that they are copied and set aside with it.
const (
	clockFile     = home.Etcd + "/member/clock"
	truncatedFile = home.Etcd + "/member/truncated"
)

// ErrStale is returned by Advance for data that is Stale.
var ErrStale = errors.New("the etcd member's data is an old copy")

// Clock keeps a machine's roster.Clock. It is safe for concurrent use.
type Clock struct {
	dir home.Dir

	disk  sync.Mutex // orders reading and writing the file; taken before mu
	mu    sync.Mutex
	known roster.Clock // replaced, never changed
}

// OpenClock starts with what is stored in dir.
func OpenClock(dir home.Dir) (*Clock, error) {
	c := &Clock{dir: dir}
	stored, err := c.read()
	c.Learn(stored)
	return c, err
}

func (c *Clock) read() (stored roster.Clock, err error) {
	b, err := os.ReadFile(c.dir.Path(clockFile))
	if errors.Is(err, fs.ErrNotExist) || err == nil && json.Unmarshal(b, &stored) != nil {
		return nil, nil // nothing vouches for the data
	}
	return stored, err
}

// Known returns all that the machine has learned. It is never nil.
func (c *Clock) Known() roster.Clock {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.known
}

// Learn adds another machine's clock.
func (c *Clock) Learn(other roster.Clock) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.known = c.known.Merge(other)
}

// Stale reports whether the data of member id is proven to be an old copy. That member must not run: it has forgotten
// votes and acknowledged entries, and may take itself for a quorum.
func (c *Clock) Stale(id uint64) (bool, error) {
	c.disk.Lock()
	defer c.disk.Unlock()
	if _, err := os.Stat(c.dir.Path(truncatedFile)); err == nil {
		return true, nil
	}
	stored, err := c.read()
	return err == nil && c.Known().Outdates(stored, id), err
}

// Advance raises the entry of the local member, on disk first.
func (c *Clock) Advance(id uint64) error {
	c.disk.Lock()
	defer c.disk.Unlock()
	stored, err := c.read()
	if err != nil {
		return err
	}
	next := c.Known().Merge(stored)
	if next.Outdates(stored, id) {
		return ErrStale
	}
	next[id]++
	b, _ := json.Marshal(next) // numbers
	if err := c.dir.Write(clockFile, b); err != nil {
		return err
	}
	c.Learn(next)
	return nil
}

// truncationWatch notices a copy that is too recent for the clock. Raft panics if the leader has an acknowledgement for
// an entry that the member lacks, and reports that only to its log.
type truncationWatch struct {
	slog.Handler
	dir home.Dir
}

func (w truncationWatch) WithAttrs(attrs []slog.Attr) slog.Handler {
	return truncationWatch{w.Handler.WithAttrs(attrs), w.dir}
}

func (w truncationWatch) Handle(ctx context.Context, r slog.Record) (err error) {
	if strings.Contains(r.Message, "Was the raft log corrupted, truncated, or lost?") {
		err = w.dir.Write(truncatedFile, []byte(r.Message))
	}
	return errors.Join(err, w.Handler.Handle(ctx, r))
}
