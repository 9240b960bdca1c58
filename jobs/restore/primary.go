package restore

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

// Primary says how to reach the shards' primaries.
type Primary struct {
	// Dial connects to the node that is a shard's primary at that moment. Its errors are retried, unless they wrap
	// ErrDenied.
	Dial           func(ctx context.Context, shard int) (net.Conn, error)
	User, Password string // both empty: no login
	Name           string // of the client, as the log records it; default "redoubt-restore"
}

// patience is how long requests to the primary are retried without progress. It covers a failover.
const patience = time.Minute

// link is a connection to the primary that is replaced when it fails.
type link struct {
	primary Primary
	conn    *wire.Conn // nil: none is open
	shard   int
	sharded bool
}

var errRemoved = fmt.Errorf("the shard was removed: %w", ErrResharded)

// onPrimary is link.retry on a link of its own. Errors include errRemoved.
func (r *Restorer) onPrimary(ctx context.Context, shard int, sharded bool, progress Progress, try func(l *link, advanced func()) error) error {
	l := &link{primary: r.primary, shard: shard, sharded: sharded}
	defer l.close()
	l.primary.Dial = func(ctx context.Context, shard int) (net.Conn, error) {
		nc, err := r.primary.Dial(ctx, shard)
		if err != nil && r.isRemoved(ctx, shard) {
			err = final{errRemoved}
		}
		return nc, err
	}
	return ofShard(sharded, shard, l.retry(ctx, progress, func(advanced func()) error { return try(l, advanced) }))
}

// isRemoved reports whether a shard is known to have been removed.
func (r *Restorer) isRemoved(ctx context.Context, shard int) bool {
	ctx, cancel := context.WithTimeout(ctx, patience/10)
	defer cancel()
	l, err := r.cluster.Layout(ctx)
	return err == nil && l.Removed(shard)
}

// naming adds the shard to a request, if the cluster is sharded.
func (l *link) naming(request ...string) []string {
	if l.sharded {
		return append(request, "SHARD", strconv.Itoa(l.shard))
	}
	return request
}

func (l *link) close() {
	if l.conn != nil {
		l.conn.Close()
		l.conn = nil
	}
}

func (l *link) connect(ctx context.Context) error {
	nc, err := l.primary.Dial(ctx, l.shard)
	if err != nil {
		return err
	}
	l.conn = wire.NewConn(ctx, nc)
	if p := l.primary; p.User != "" || p.Password != "" {
		if _, err := l.conn.Do("AUTH", cmp.Or(p.User, "default"), p.Password); err != nil {
			return err
		}
	}
	// A user may lack the right to set a name, which only makes the history less informative.
	_, err = l.conn.Pipe([]string{"CLIENT", "SETNAME", cmp.Or(l.primary.Name, "redoubt-restore")})
	return err
}

// final marks an error that no retry can fix.
type final struct{ error }

func (f final) Unwrap() error { return f.error }

// retry runs try with an open connection until it succeeds, fails for good, or has failed for too long. try
// calls advanced when it has made progress.
func (l *link) retry(ctx context.Context, progress Progress, try func(advanced func()) error) error {
	var wait backoff.Backoff
	var failing time.Time // since when
	for {
		var err error
		if l.conn == nil {
			err = l.connect(ctx)
		}
		if err == nil {
			err = try(func() { failing = time.Time{}; wait.Reset() })
		}
		if err == nil {
			return nil
		}
		l.close()
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if lasting := explain(err); lasting != nil {
			return lasting
		}
		if failing.IsZero() {
			failing = time.Now()
		} else if time.Since(failing) > patience {
			return fmt.Errorf("no progress for %v: %w", patience, err)
		}
		progress("retrying: "+err.Error(), 0, 0)
		if err := backoff.Sleep(ctx, wait.Next()); err != nil {
			return err
		}
	}
}

// explain returns the error to report, or nil if a retry may succeed.
func explain(err error) error {
	if f, ok := errors.AsType[final](err); ok {
		return f.error
	}
	switch code := respreply.Code(err); {
	case errors.Is(err, ErrDenied):
		return err
	case code == "NOAUTH", code == "WRONGPASS", code == "NOPERM", code == "DENIED":
		return fmt.Errorf("%w: %w", ErrDenied, err)
	case respreply.Standby.In(err):
		return fmt.Errorf("%w: the cluster is a standby in this region, or is switching over; run or resume the restore in the primary region", ErrRequest)
	case code == "IMPORTING":
		return ErrImporting
	case code == "EXPORTING":
		return fmt.Errorf("%w: an export has stopped the cluster's writes; see `redoubt export --status`", ErrRequest)
	case code == "OOM":
		return ErrMemory
	case code == "RESTORING":
		return ErrUnfinished
	case code == "RESHARDED":
		return ErrResharded
	case code == "NORESTORE": // the status says why
		return nil
	case wire.Refused(err):
		return fmt.Errorf("the primary refused the restore: %w", err)
	}
	return nil
}

// shardState is the reply to LIVERESTORE STATUS.
type shardState struct {
	tail    tail
	now     time.Time
	maxBulk int
	moving  bool    // a move from or to the shard is undecided
	last    *Status // nil: there has been no restore
}

// tail is the primary's last entry, which is committed when the primary has named it.
type tail struct {
	seq   uint64
	epoch int64
}

func (l *link) state() (shardState, error) {
	reply, err := l.conn.Do(l.naming("LIVERESTORE", "STATUS")...)
	if err != nil {
		return shardState{}, err
	}
	st := shardState{
		tail: tail{uint64(reply.Field("seq").Int()), reply.Field("epoch").Int()},
		now:  time.UnixMilli(reply.Field("time").Int()).UTC(), maxBulk: int(reply.Field("max-bulk").Int()),
		moving: reply.Field("moving").Int() == 1,
	}
	if st.last, err = parseStatus(reply.Field("restore")); err != nil {
		err = final{fmt.Errorf("the primary's record of the last restore: %w", err)}
	}
	return st, err
}

func (b Basis) encode() string {
	text, _ := json.Marshal(b) // its times come from a log and a clock
	return string(text)
}

func parseStatus(reply respreply.Reply) (*Status, error) {
	var r *keyspace.Restore
	if err := json.Unmarshal(reply.Text, &r); err != nil || r == nil {
		return nil, err
	}
	s := &Status{State: Unfinished, User: r.User, Steps: r.Steps}
	if json.Unmarshal(r.Plan, &s.Basis) != nil {
		s.Basis = Basis{} // it cannot be resumed, but must remain possible to cancel
	}
	s.Basis.ID = r.ID
	for outcome, n := range r.Counts {
		s.count(keyspace.StepOutcome(outcome), n)
	}
	if r.Cancelled {
		s.State = Cancelled
	}
	return s, nil
}

// count adds finished steps.
func (s *Status) count(outcome keyspace.StepOutcome, n int) {
	switch outcome {
	case keyspace.StepCreated:
		s.Created += n
	case keyspace.StepOverwritten:
		s.Overwritten += n
	case keyspace.StepDeleted:
		s.Deleted += n
	case keyspace.StepExpired:
		s.Expired += n
	case keyspace.StepDenied:
		s.Denied += n
	default:
		s.Skipped += n
	}
	if s.Done() >= s.Steps {
		s.State = Finished
	}
}
