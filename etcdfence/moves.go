package etcdfence

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/wal"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// A move has up to four keys, each with one writer. The coordinator writes the request, moves/<id>, and its
// cancellation. The source's primary writes the status, and the target's the progress.
const (
	moveCancelled = "/cancelled"
	moveStatus    = "/status"
	moveProgress  = "/progress"
)

var (
	// ErrGuard says that a write was refused because one of the caller's guards did not hold.
	ErrGuard = errors.New("etcdfence: a guard of the write does not hold")
	// ErrMoveExists says that another request has the same ID.
	ErrMoveExists = errors.New("etcdfence: another move has this ID")
)

// MoveRequest asks a shard to move slots to another. Its JSON form is stored.
type MoveRequest struct {
	ID     string   `json:"-"` // satisfies CheckName, and is never used again
	Slots  slot.Set `json:"slots"`
	Source int      `json:"source"`
	Target int      `json:"target"`
	// BytesPerSecond limits the copy; 0: no limit.
	BytesPerSecond int64 `json:"bytes_per_second,omitempty"`
}

// MovePhase is how far a move has come. Package migration describes the values.
type MovePhase = migration.Stage

// The phases of a move. It ends as MoveDone or MoveAborted. The source tries again by itself after
// a failover, a flush or a timeout, up to migration.MaxAttempts times.
const (
	MovePending    = migration.StagePending
	MoveCopying    = migration.StageCopying
	MoveCatchingUp = migration.StageCatchingUp
	MoveMoved      = migration.StageMoved
	MoveDone       = migration.StageDone
	MoveAborted    = migration.StageAborted
)

// MoveProgress is how much the target has copied in the current attempt. Bytes are those of memory.
// The totals are 0 until the target has read the source's data. Its JSON form is stored.
type MoveProgress struct {
	Keys       int64 `json:"keys"`
	TotalKeys  int64 `json:"total_keys"`
	Bytes      int64 `json:"bytes"`
	TotalBytes int64 `json:"total_bytes"`
	// Waiting says what keeps the target from continuing; "": nothing.
	Waiting string `json:"waiting,omitempty"`
}

// Move is a request and what has become of it.
type Move struct {
	MoveRequest
	Cancelled bool
	Phase     MovePhase
	Reason    string // why it was aborted, or why its last attempt was
	Attempts  int
	Progress  MoveProgress

	status string // as stored; "": none
}

// Finished reports whether the move has ended, so that its request can be removed.
func (m *Move) Finished() bool { return m.Phase.Finished() }

// Request is the move as package migration takes it.
func (m *Move) Request() migration.Request {
	return migration.Request{
		ID: m.ID, Slots: m.Slots, Source: m.Source, Target: m.Target, Cancelled: m.Cancelled,
		Status: migration.Status{Stage: m.Phase, Reason: m.Reason, Attempts: m.Attempts},
	}
}

func (c *Cluster) moveKey(id string) string { return etcdkeys.Cluster(c.name) + etcdkeys.Moves + id }

func exists(key string) clientv3.Cmp { return clientv3.Compare(clientv3.CreateRevision(key), ">", 0) }

// guarded runs an operation if all guards hold, trying until ctx ends. Error: ErrGuard.
func (c *conn) guarded(ctx context.Context, what string, guards []clientv3.Cmp, ops ...clientv3.Op) (*clientv3.TxnResponse, error) {
	var resp *clientv3.TxnResponse
	err := c.retry(ctx, what, func() (err error) {
		resp, err = c.do(ctx, "put", requestTimeout, clientv3.OpTxn(guards, ops, nil))
		return err
	})
	if err == nil && !resp.Succeeded {
		err = ErrGuard
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	return resp, nil
}

// RequestMove asks for a move. Repeating a request changes nothing. Errors: ErrGuard, ErrMoveExists.
func (c *Cluster) RequestMove(ctx context.Context, r MoveRequest, guards ...clientv3.Cmp) error {
	if err := CheckName(r.ID); err != nil {
		return fmt.Errorf("request a move: %w", err)
	}
	if r.Slots.Empty() || r.Source == r.Target || min(r.Source, r.Target) < 0 || r.BytesPerSecond < 0 {
		return fmt.Errorf("request move %s: it needs slots, two different shards and a rate that is not negative", r.ID)
	}
	key, value := c.moveKey(r.ID), mustJSON(r)
	resp, err := c.guarded(ctx, "request move "+r.ID, guards, clientv3.OpTxn(
		[]clientv3.Cmp{exists(key)}, []clientv3.Op{clientv3.OpGet(key)}, []clientv3.Op{clientv3.OpPut(key, value)}))
	if err != nil {
		return err
	}
	if inner := resp.Responses[0].GetResponseTxn(); inner.Succeeded && string(only(inner.Responses[0]).Value) != value {
		return fmt.Errorf("request move %s: %w", r.ID, ErrMoveExists)
	}
	return nil
}

// CancelMove asks the source to abort a move. One that has handed over its slots finishes anyway, and
// one that does not exist is no error. Error: ErrGuard.
func (c *Cluster) CancelMove(ctx context.Context, id string, guards ...clientv3.Cmp) error {
	key := c.moveKey(id)
	_, err := c.guarded(ctx, "cancel move "+id, guards, clientv3.OpTxn(
		[]clientv3.Cmp{exists(key)}, []clientv3.Op{clientv3.OpPut(key+moveCancelled, "true")}, nil))
	return err
}

// RemoveMove deletes a request that has finished. Removing another one cancels it without a report. Error: ErrGuard.
func (c *Cluster) RemoveMove(ctx context.Context, id string, guards ...clientv3.Cmp) error {
	key := c.moveKey(id)
	_, err := c.guarded(ctx, "remove move "+id, guards, clientv3.OpDelete(key), clientv3.OpDelete(key+"/", clientv3.WithPrefix()))
	return err
}

// Moves lists the requests, by ID. Error: wal.ErrCorrupt.
func (c *Cluster) Moves(ctx context.Context) ([]Move, error) {
	values, err := c.readFolder(ctx, c.moveKey(""))
	if err != nil {
		return nil, err
	}
	return parseMoves(values)
}

// WatchMoves calls fn with all requests, now and after each change, until ctx ends. It survives
// etcd outages. A request that cannot be read is logged and left out.
func (c *Cluster) WatchMoves(ctx context.Context, fn func([]Move)) error {
	return c.watchFolder(ctx, c.moveKey(""), func(values map[string]string) {
		moves, err := parseMoves(values)
		if err != nil {
			c.log.Warn("cannot read a move", "err", err)
		}
		fn(moves)
	})
}

func parseMoves(values map[string]string) (moves []Move, _ error) {
	var errs []error
	for _, id := range slices.Sorted(maps.Keys(values)) {
		if strings.Contains(id, "/") {
			continue
		}
		m := Move{Cancelled: values[id+moveCancelled] != "", status: values[id+moveStatus]}
		status := migration.Status{Stage: MovePending}
		err := json.Unmarshal([]byte(values[id]), &m.MoveRequest)
		if m.status != "" {
			err = errors.Join(err, json.Unmarshal([]byte(m.status), &status))
		}
		if progress := values[id+moveProgress]; progress != "" {
			err = errors.Join(err, json.Unmarshal([]byte(progress), &m.Progress))
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%w: etcd key moves/%s: %w", wal.ErrCorrupt, id, err))
			continue
		}
		m.ID, m.Phase, m.Reason, m.Attempts = id, status.Stage, status.Reason, status.Attempts
		moves = append(moves, m)
	}
	return moves, errors.Join(errs...)
}

// ReportMove replaces the status of a move as it was read. It does nothing if the status has changed
// since, the request is gone or the term is over.
func (t *Term) ReportMove(ctx context.Context, m *Move, status migration.Status) error {
	key := t.s.moveKey(m.ID) + moveStatus
	unchanged := clientv3.Compare(clientv3.Value(key), "=", m.status)
	if m.status == "" {
		unchanged = clientv3.Compare(clientv3.CreateRevision(key), "=", 0)
	}
	return t.report(ctx, m.ID, clientv3.OpPut(key, mustJSON(status)), unchanged)
}

// ReportProgress stores the progress of a move, unless the request is gone or the term is over.
func (t *Term) ReportProgress(ctx context.Context, id string, p MoveProgress) error {
	return t.report(ctx, id, clientv3.OpPut(t.s.moveKey(id)+moveProgress, mustJSON(p)))
}

// report writes to main. If the leader key is in another etcd, only the lease is checked, so a deposed primary's
// request can still arrive. That can at worst abort a move: the shards' logs alone decide who owns a slot.
func (t *Term) report(ctx context.Context, id string, put clientv3.Op, guards ...clientv3.Cmp) error {
	ctx, release := t.bind(ctx)
	defer release()
	if t.s.Etcd() == etcdset.Main {
		guards = append(guards, t.isLeader())
	} else if !t.Valid() {
		return nil
	}
	_, err := t.s.Cluster.guarded(ctx, "report on move "+id, append(guards, exists(t.s.moveKey(id))), put)
	if errors.Is(err, ErrGuard) {
		return nil
	}
	return err
}
