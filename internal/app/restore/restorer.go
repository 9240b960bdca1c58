package restore

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"

	"github.com/redoubtdb/redoubt/internal/app/admin"
	"github.com/redoubtdb/redoubt/internal/app/importer/wire"
	"github.com/redoubtdb/redoubt/internal/app/restore/past"
	"github.com/redoubtdb/redoubt/internal/crypto/keyring"
	"github.com/redoubtdb/redoubt/internal/storage/logread"
	"github.com/redoubtdb/redoubt/snapshot"
)

// Restorer restores keys of one shard. It is safe for concurrent use.
type Restorer struct {
	log       *logread.Log
	snapshots *snapshot.Repo
	shard     int
	primary   Primary
	batchKeys int
}

// Open does no I/O. The cluster needs Etcd and Store, and Keys if its log is encrypted.
func Open(c admin.Cluster, shard int, p Primary) *Restorer {
	c.Keys = cmp.Or(c.Keys, keyring.New(nil, c.Store, c.Name))
	log := c.Shard(shard).Log()
	log.Keys = c.Keys.Shard(shard)
	return &Restorer{log: log, snapshots: c.Snapshots(), shard: shard, primary: p, batchKeys: batchKeys}
}

func (r *Restorer) source() snapshot.Source { return snapshot.Source{Shard: r.shard, Head: r.log.Head} }

func (r *Restorer) history(progress Progress) past.Source {
	return past.Source{Log: r.log, Snapshots: r.snapshots, Shard: r.shard, Progress: progress}
}

// state asks the primary, on a connection of its own.
func (r *Restorer) state(ctx context.Context, progress Progress) (st shardState, err error) {
	l := link{primary: r.primary}
	defer l.close()
	err = l.retry(ctx, progress, func(func()) (err error) {
		st, err = l.state()
		return err
	})
	return st, err
}

// Status returns the shard's last restore, or nil if it has never had one.
func (r *Restorer) Status(ctx context.Context) (*Status, error) {
	st, err := r.state(ctx, Progress(nil).orNone())
	return st.last, err
}

// Cancel ends the unfinished restore, even if a process is working on it. The keys that it has written stay.
// Error: ErrNone.
func (r *Restorer) Cancel(ctx context.Context) (last *Status, err error) {
	l, id := link{primary: r.primary}, ""
	defer l.close()
	err = l.retry(ctx, Progress(nil).orNone(), func(func()) error {
		for {
			st, err := l.state()
			switch last = st.last; {
			case err != nil:
				return err
			case last != nil && last.Basis.ID == id && last.State == Cancelled:
				return nil
			case last == nil || last.State != Unfinished || id != "" && last.Basis.ID != id:
				return final{ErrNone}
			}
			id = last.Basis.ID
			if _, err := l.conn.Do("LIVERESTORE", "CANCEL", id); err != nil && wire.Code(err) != "NORESTORE" {
				return err
			}
		}
	})
	return last, err
}

// Plan makes the plan for a request. It changes nothing. The caller closes the plan.
//
// Errors: ErrRequest, ErrUnfinished, ErrNoFlush, ErrTooOld, ErrImporting, ErrDenied, snapshot.ErrOutOfReach.
func (r *Restorer) Plan(ctx context.Context, req Request, progress Progress) (*Plan, error) {
	if err := req.Check(); err != nil {
		return nil, err
	}
	progress = progress.orNone()
	req.Mode = cmp.Or(req.Mode, Missing)
	st, err := r.state(ctx, progress)
	if err != nil {
		return nil, err
	}
	if last := st.last; last != nil && last.State == Unfinished {
		return nil, fmt.Errorf("%w: user %s began it, and %d of its %d keys are done", ErrUnfinished, last.User, last.Done(), last.Steps)
	}
	b := Basis{ID: strings.ToLower(rand.Text()[:12]), Request: req, Position: st.tail.seq, Planned: st.now}
	notes, err := r.locate(ctx, &b, progress)
	if err != nil {
		return nil, err
	}
	p, err := r.build(ctx, b, progress)
	if err == nil {
		p.Summary.Notes = notes
	}
	return p, err
}

// Replan makes the plan of a basis again. Errors: those of Plan.
func (r *Restorer) Replan(ctx context.Context, b Basis, progress Progress) (*Plan, error) {
	if err := b.Request.Check(); err != nil {
		return nil, err
	}
	if b.ID == "" || b.Units < 0 || b.Seq > b.Position || b.Seq == b.Position && b.Units > 0 {
		return nil, fmt.Errorf("%w: this is not the basis of a plan", ErrRequest)
	}
	p, err := r.build(ctx, b, progress.orNone())
	if err == nil && p.Summary.Basis.Checksum != b.Checksum {
		p.Close()
		return nil, fmt.Errorf("%w: the log no longer gives the same plan; make a new one", ErrRequest)
	}
	return p, err
}

// Resume makes the plan of the unfinished restore again. Applying it continues that restore.
// Errors: ErrNone, and those of Plan.
func (r *Restorer) Resume(ctx context.Context, progress Progress) (*Plan, error) {
	st, err := r.state(ctx, progress.orNone())
	if err != nil {
		return nil, err
	}
	if st.last == nil || st.last.State != Unfinished {
		return nil, ErrNone
	}
	p, err := r.Replan(ctx, st.last.Basis, progress)
	if errors.Is(err, ErrRequest) || errors.Is(err, snapshot.ErrOutOfReach) {
		err = fmt.Errorf("the restore cannot be resumed, only cancelled: %w", err)
	}
	return p, err
}
