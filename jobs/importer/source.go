package importer

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/data/leftout"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/jobs/importer/replica"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

// watchEvery is how often a source is asked how far it is.
const watchEvery = 200 * time.Millisecond

// source is a server during one attempt.
type source struct {
	Server
	name string // of its position; not the address, which a failover changes
	// conn has answered with info and then carries the data, so that no restart comes between.
	conn   *wire.Conn
	info   wire.Info
	layout layout
	slots  string // layout's digest; "" without cluster mode
	link   *replica.Link
	left   *leftout.List // nil: nothing may be left out
	recent recentKeys

	indexes sourceIndexes

	lost   atomic.Bool  // its link is broken
	keys   atomic.Int64 // that it has
	copied atomic.Int64 // keys that have been sent
	whole  atomic.Bool  // all of them are committed
	// Offsets in its stream.
	head      atomic.Int64 // where the source is
	seen      atomic.Int64 // up to where commands have been looked at
	committed atomic.Int64
	changed   atomic.Int64 // the end of the last change that was seen
	written   atomic.Int64 // of the last that expiry cannot have made
}

// openSource connects, and refuses what cannot be a source.
func openSource(ctx context.Context, server Server) (*source, error) {
	conn, in, err := server.inspect(ctx)
	if err != nil {
		return nil, err
	}
	switch aborted, err := abortStuckFailover(conn, in); {
	case err != nil:
		return nil, err
	case aborted:
		conn.Close()
		return nil, errAgain
	case in["redoubt_version"] != "":
		return nil, refusef("it is a Redoubt node, perhaps the target itself: the source must be Redis or Valkey; to copy a Redoubt cluster, use a snapshot")
	case in["sentinel_masters"] != "":
		return nil, refusef("it is a Sentinel: specify the primary that it monitors")
	case in.Before(5, 0):
		return nil, refusef("it is older than Redis 5: save an RDB file and import it with `redoubt snapshot import`")
	case in["loading"] == "1":
		return nil, errors.New("it is loading its data")
	case in["master_link_status"] == "down":
		return nil, errors.New("it is a replica whose link to its primary is down")
	}
	s := &source{Server: server, name: "source", conn: conn, info: in}
	s.keys.Store(in.Keys())
	if in["cluster_enabled"] == "1" {
		if s.layout, err = askLayout(conn); s.layout.moving {
			err = errSlotsMove
		} else if err == nil {
			err = checkNoMigration(conn, in)
		}
		s.slots = s.layout.digest()
		s.name = "shard-" + s.slots
	}
	return s, err
}

// leftOut says what was left out, for people.
func (s *source) leftOut() (lines []string) {
	for _, line := range s.left.Lines() {
		lines = append(lines, s.skippedLine(line))
	}
	return lines
}

func (s *source) skippedLine(what string) string {
	return fmt.Sprintf("Skipped from %v: %s", s.Server, what)
}

// recheckSlots returns errSlotsMove if a migration has begun since the source was opened.
func (s *source) recheckSlots(ctx context.Context) error {
	if s.slots == "" {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	now, err := openSource(ctx, s.Server)
	if err == nil && now.slots != s.slots {
		err = errSlotsMove
	}
	return err
}

// watch keeps head and keys current until ctx ends or slots move. That the source is away is the link's to report.
func (s *source) watch(ctx context.Context, b *bystander) error {
	for {
		conn, err := s.connect(ctx)
		if err == nil {
			for err == nil {
				if err = s.poll(conn, b); err == nil {
					err = backoff.Sleep(ctx, watchEvery)
				}
			}
			conn.Close()
		}
		if errors.Is(err, errAnew) {
			return err
		}
		if err := backoff.Sleep(ctx, watchEvery); err != nil {
			return err
		}
	}
}

// poll is look that also lets the bystander act.
func (s *source) poll(conn *wire.Conn, b *bystander) error {
	in, err := conn.Info()
	if err == nil {
		err = b.check(conn, in)
	}
	if err != nil {
		return err
	}
	return s.note(conn, in)
}

// look asks the source how far it is, and makes sure that it is still what is being followed.
func (s *source) look(conn *wire.Conn) (wire.Info, error) {
	in, err := conn.Info()
	if err != nil {
		return nil, err
	}
	return in, s.note(conn, in)
}

func (s *source) note(conn *wire.Conn, in wire.Info) error {
	if in["master_replid"] != s.link.History() {
		return errors.New("it has restarted or failed over")
	}
	s.link.Times.Reached(in.Offset(), time.Now().UnixMilli())
	s.head.Store(in.Offset())
	s.keys.Store(in.Keys())
	if hasMigrationLink(in) { // before the stream deletes the keys that move
		return fmt.Errorf("%w: %w", errAnew, errSlotsMove)
	}
	return s.checkSlots(conn)
}

// await waits until one of a source's offsets has come so far.
func await(ctx context.Context, at *atomic.Int64, offset int64) error {
	for at.Load() < offset {
		if err := backoff.Sleep(ctx, time.Millisecond); err != nil {
			return fmt.Errorf("%d bytes behind: %w", offset-at.Load(), err)
		}
	}
	return nil
}
