// Package replica is the replica's side of Redis's replication: PSYNC, the transfer of a snapshot, the
// stream of commands, and acknowledgements.
//
// A Link reads as fast as the source sends, into spools, so the source's buffer for it stays small however slowly
// the data is applied. It acknowledges only what it is told is committed, since WAIT at the source counts it.
//
// A Link cannot be promoted, so it keeps FAILOVER from choosing it (acknowledged) and Sentinel from listing it
// (announcedPort).
package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/jobs/importer/spool"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

const (
	// ackEvery is short because after a diskless transfer the stream begins only with an
	// acknowledgement that comes when the source is ready for it.
	ackEvery = 100 * time.Millisecond
	idSize   = 40 // of a history's name, and of the mark that ends a diskless transfer
)

var (
	// ErrBarred says that the source does not let this user replicate.
	ErrBarred = errors.New("the source refused PSYNC")
	// ErrGap says that the source cannot go on from a Point.
	ErrGap = errors.New("the source no longer has the writes since the replication link broke (it restarted, or its repl-backlog-size is too small)")
)

// Point is a place in a source's stream. The zero value is none.
type Point struct {
	History string `json:"replid"`
	Offset  int64  `json:"offset"`
}

// PassedBy tells whether a server's data has come about by way of p.
func (p Point) PassedBy(in wire.Info) bool {
	return p.History != "" && (p.History == in["master_replid"] || p.History == in["master_replid2"] && p.Offset < in.Int("second_repl_offset"))
}

// KeptBy tells whether a server can send all that came after p. To ask it by PSYNC would
// make it fork if it cannot.
func (p Point) KeptBy(in wire.Info) bool {
	return p.PassedBy(in) && in["repl_backlog_active"] == "1" && p.Offset+1 >= in.Int("repl_backlog_first_byte_offset") && p.Offset <= in.Offset()
}

// Link is a replica's tie to its source.
type Link struct {
	Start    Point        // where Stream begins
	Snapshot *spool.Spool // the data at Start as RDB; nil if the link goes on from an earlier one
	Stream   *spool.Spool
	Times    Timeline

	conn      *wire.Conn
	received  int64
	history   atomic.Pointer[string]
	committed atomic.Int64
	ack       chan struct{}
	suspended atomic.Pointer[error]
}

// Open takes conn over and asks for what came after from, or for everything if that is zero. The Link
// ends with ctx.
func Open(ctx context.Context, conn *wire.Conn, from Point, tempDir string) (*Link, error) {
	start, err := psync(conn, from)
	if err != nil {
		return nil, err
	}
	l := &Link{Start: start, Stream: spool.New(tempDir), conn: conn, received: start.Offset, ack: make(chan struct{}, 1)}
	context.AfterFunc(ctx, l.Stream.Close)
	if from.History == "" {
		l.Snapshot = spool.New(tempDir)
		context.AfterFunc(ctx, l.Snapshot.Close)
	}
	l.history.Store(&start.History)
	l.committed.Store(from.Offset)
	return l, nil
}

func psync(conn *wire.Conn, from Point) (Point, error) {
	id, next := "?", "-1"
	if from.History != "" {
		id, next = from.History, strconv.FormatInt(from.Offset+1, 10)
	}
	port, err := announcedPort(conn)
	if err != nil {
		return Point{}, err
	}
	// Valkey 9 hangs up at the first field that expires unless the replica says that it reads its
	// format. Redis answers with an error, which does no harm.
	if _, err := conn.Pipe([]string{"REPLCONF", "version", "9.0.0"}, []string{"REPLCONF", "listening-port", port}); err != nil {
		return Point{}, err
	}
	r, err := conn.Do("REPLCONF", "capa", "eof", "capa", "psync2")
	if err == nil {
		r, err = conn.Do("PSYNC", id, next)
	}
	if wire.Refused(err) {
		err = fmt.Errorf("%w: %w", ErrBarred, err)
	}
	if err != nil {
		return Point{}, err
	}
	switch f := strings.Fields(r.String()); {
	case len(f) < 2 || len(f[1]) != idSize:
	case f[0] == "CONTINUE" && from.History != "":
		return Point{f[1], from.Offset}, nil
	case f[0] == "FULLRESYNC" && from.History != "":
		return Point{}, ErrGap
	case f[0] == "FULLRESYNC" && len(f) == 3:
		if offset, err := strconv.ParseInt(f[2], 10, 64); err == nil {
			return Point{f[1], offset}, nil
		}
	}
	return Point{}, fmt.Errorf("%w: unexpected reply to PSYNC: %.80q", respreply.ErrProtocol, r.Text)
}

// announcedPort is 0, or -1 if a Sentinel may be watching the source. Sentinel lists a replica with port 0 until
// it is reset, and ignores one with an invalid port. Without Sentinel the port stays valid, for client libraries
// that read the source's replicas from INFO.
func announcedPort(conn *wire.Conn) (string, error) {
	r, err := conn.Do("CLIENT", "LIST", "TYPE", "pubsub")
	if wire.Refused(err) || strings.Contains(r.String(), " name=sentinel-") {
		return "-1", nil
	}
	return "0", err
}

// acknowledged is the offset to report for a committed one. FAILOVER chooses the first replica whose offset equals
// the source's, so it is one byte less. WAIT still succeeds, as it appends a request for acknowledgements to the
// stream. A source assumes offset 0 for a new replica, so an empty stream is acknowledged with 1, which no command ends at.
func acknowledged(start, committed int64) int64 {
	if start == 0 && committed == 0 {
		return 1
	}
	return max(committed-1, 0)
}

// Suspend disconnects the link after its snapshot and keeps it disconnected, until it is called with nil. Run
// reports the reason as a problem.
func (l *Link) Suspend(reason error) { l.suspended.Store(&reason) }

func (l *Link) suspension() error {
	if reason := l.suspended.Load(); reason != nil {
		return *reason
	}
	return nil
}

// History is the newest name of the stream. It changes when the source is promoted or restarted.
func (l *Link) History() string { return *l.history.Load() }

// Commit says that the stream is durable up to offset.
func (l *Link) Commit(offset int64) {
	l.committed.Store(offset)
	select {
	case l.ack <- struct{}{}:
	default:
	}
}

// Run fills the spools until ctx ends or the stream cannot go on. It connects again when the
// link breaks after the snapshot; problem is told why, and nil when that is over.
func (l *Link) Run(ctx context.Context, dial wire.Dialer, problem func(error)) error {
	if l.Snapshot != nil {
		if err := transfer(l.Snapshot, l.conn.Reader); err != nil {
			return fmt.Errorf("transfer of the snapshot: %w", err)
		}
		l.Snapshot.Finish()
	}
	for {
		wait := backoff.Backoff{Most: time.Second}
		for err := l.receive(ctx); err != nil; err = l.reconnect(ctx, dial) {
			if ctx.Err() != nil || wire.Refused(err) || errors.Is(err, ErrGap) || errors.Is(err, spool.ErrDisk) {
				return err
			}
			problem(err)
			if err := backoff.Sleep(ctx, wait.Next()); err != nil {
				return err
			}
		}
		problem(nil)
	}
}

func (l *Link) reconnect(ctx context.Context, dial wire.Dialer) error {
	if err := l.suspension(); err != nil {
		return err
	}
	conn, err := dial(ctx)
	if err != nil {
		return err
	}
	at := Point{l.History(), l.received}
	in, err := conn.Info()
	switch {
	case err != nil:
	case in["loading"] == "1":
		err = errors.New("it is loading its data")
	case !at.KeptBy(in):
		err = ErrGap
	default:
		at, err = psync(conn, at)
	}
	if err != nil {
		conn.Close()
		return err
	}
	l.conn = conn
	l.history.Store(&at.History)
	return nil
}

// transfer copies a snapshot, and the mark that ends a diskless one.
func transfer(w io.Writer, r *respreply.Reader) error {
	line, err := r.Line()
	if err != nil {
		return err
	}
	mark, diskless := bytes.CutPrefix(bytes.Clone(line), []byte("$EOF:"))
	if !diskless || len(mark) != idSize {
		size, err := strconv.ParseInt(string(line[1:]), 10, 64)
		if err != nil || line[0] != '$' || size < 0 {
			return fmt.Errorf("unexpected header %.200q", line)
		}
		_, err = io.CopyN(w, r, size)
		return err
	}
	// Nothing follows the mark before the first acknowledgement, so it is the end of a read.
	buf := make([]byte, idSize+256<<10)
	for !bytes.Equal(buf[:idSize], mark) {
		n, err := r.Read(buf[idSize:])
		if err == nil {
			_, err = w.Write(buf[idSize : idSize+n])
		}
		if err != nil {
			return err
		}
		copy(buf, buf[n:n+idSize])
	}
	return nil
}

// receive reads the stream and acknowledges until the connection fails.
func (l *Link) receive(ctx context.Context) error {
	conn := l.conn
	g, ctx := errgroup.WithContext(ctx)
	context.AfterFunc(ctx, conn.Close)
	g.Go(func() error {
		buf := make([]byte, 256<<10)
		for {
			n, err := conn.Read(buf)
			if err != nil {
				return fmt.Errorf("the replication link broke: %w", err)
			}
			l.received += int64(n)
			l.Times.Reached(l.received, time.Now().UnixMilli())
			if _, err := l.Stream.Write(buf[:n]); err != nil {
				return err
			}
		}
	})
	g.Go(func() error {
		tick := time.NewTicker(ackEvery)
		defer tick.Stop()
		for conn.Send([]string{"REPLCONF", "ACK", strconv.FormatInt(acknowledged(l.Start.Offset, l.committed.Load()), 10)}) == nil {
			if l.suspension() != nil {
				conn.Close()
				break
			}
			select {
			case <-tick.C:
			case <-l.ack:
			case <-ctx.Done():
				return nil
			}
		}
		return nil // the reader finds out, and only it knows whether all that it read is spooled
	})
	return g.Wait()
}
