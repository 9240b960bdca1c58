// Package sink applies batches of commands to a shard by IMPORT: in order, each exactly once, through
// broken connections and failovers.
//
// Batches are pipelined and kept until they are committed. The position that goes with each has a stamp
// before it: this Sink's name and a serial number. After a break the committed stamps tell which batches
// arrived, and whether another importer has been there, to which this one then gives way.
package sink

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/text/advice"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

// So much may be sent and not committed; a larger batch goes alone.
const (
	windowBytes   = 4 << 20
	windowBatches = 256
)

// What ends a Session, beside refusals of the cluster.
var (
	ErrNotEmpty   = fmt.Errorf("the cluster has data: import into an empty cluster, or add %w to delete its data", advice.Replace)
	ErrNoImport   = errors.New("no import is in progress in the cluster: it was switched or ended, or never started")
	ErrTakenOver  = errors.New("another importer has taken over this import")
	ErrResharding = fmt.Errorf("the cluster is being resharded%w", advice.AwaitResharding)
	// ErrExporting says that no import can begin while an export has stopped writes.
	ErrExporting = errors.New("an export has stopped the cluster's writes (EXPORTING): to import into it, first run `redoubt export --cluster NAME --resume-writes`")
	errLost      = errors.New("the cluster's import position has changed unexpectedly")
)

// Sink is one importer's way into a shard. It has one Session at a time.
type Sink struct {
	dial   wire.Dialer
	slots  slot.Set
	name   string
	serial int64
	begun  bool
	have   map[string]string // stamped positions as committed; nil before the first Open
}

// New returns a Sink for the shard that owns slots. With resume it only goes on with an import that is under way.
func New(dial wire.Dialer, slots slot.Set, resume bool) *Sink {
	return &Sink{dial: dial, slots: slots, name: rand.Text()[:12], begun: resume}
}

// Session is a run of batches without a gap.
type Session struct {
	sink   *Sink
	conn   *wire.Conn
	window *semaphore.Weighted
	queue  chan *request
	sent   []*request // and not answered, when a connection has ended

	mu    sync.Mutex // orders the queue
	ended bool
}

type request struct {
	source, position string
	bytes            []byte
	end              bool
	done             func()
}

func (r *request) weight() int64 {
	return int64(min(max(len(r.bytes), windowBytes/windowBatches), windowBytes))
}

// Open becomes the shard's importer until ctx ends, and returns the committed position of each source.
// Only the first Open begins an import, so a cluster
// that has gone live since is never touched.
func (s *Sink) Open(ctx context.Context, mode Mode) (*Session, map[string]string, error) {
	conn, have, err := s.connect(ctx, mode)
	if err != nil {
		return nil, nil, err
	}
	s.have = have
	return &Session{sink: s, conn: conn, window: semaphore.NewWeighted(windowBytes), queue: make(chan *request, windowBatches)}, unstamped(have), nil
}

func unstamped(have map[string]string) map[string]string {
	positions := maps.Clone(have)
	for source, stamped := range have {
		_, positions[source], _ = strings.Cut(stamped, " ")
	}
	return positions
}

func (s *Sink) connect(ctx context.Context, mode Mode) (conn *wire.Conn, have map[string]string, err error) {
	if conn, err = s.dial(ctx); err != nil {
		return nil, nil, err
	}
	verb := "BEGIN"
	if s.begun {
		verb = "RESUME"
	}
	// To look first leaves a successor undisturbed.
	if _, err = s.ask(conn, "STATUS", IfEmpty); err == nil {
		have, err = s.ask(conn, verb, mode)
	}
	if err != nil {
		conn.Close()
		return nil, nil, err
	}
	s.begun = true
	return conn, have, nil
}

// ask runs a subcommand that answers with positions, or with nil.
func (s *Sink) ask(conn *wire.Conn, verb string, mode Mode) (map[string]string, error) {
	args := []string{"IMPORT", verb}
	if mode != IfEmpty {
		args = append(args, string(mode))
	}
	if s.slots != slot.All() {
		args = append(args, "SLOTS", s.slots.String())
	}
	r, err := conn.Do(args...)
	if err != nil || r.Null {
		return nil, explain(err)
	}
	have := map[string]string{}
	for i := 0; i < len(r.List); i += 2 {
		source, stamped := r.At(i).String(), r.At(i+1).String()
		if s.have != nil && stamped != "" && stamped != s.have[source] && !strings.HasPrefix(stamped, s.name) {
			return nil, ErrTakenOver
		}
		have[source] = stamped
	}
	return have, nil
}

// explain says what to do about an error of IMPORT.
func explain(err error) error {
	switch respreply.Code(err) {
	case "NOTEMPTY":
		return ErrNotEmpty
	case "NOIMPORT":
		return ErrNoImport
	case "RESHARDING":
		return ErrResharding
	case "EXPORTING":
		return ErrExporting
	case "OOM":
		return fmt.Errorf("%w; raise the cluster's maxmemory and run the import again", err)
	case "READONLY":
		if respreply.Standby.In(err) {
			return err
		}
		return fmt.Errorf("%w (use the cluster's DNS name or its primary port, which always lead to the primary)", err)
	}
	return err
}

// Final tells whether an error of this package stays, however often one tries.
func Final(err error) bool {
	return wire.Refused(err) || errors.Is(err, ErrNotEmpty) || errors.Is(err, ErrNoImport) || errors.Is(err, ErrTakenOver) || errors.Is(err, ErrResharding) ||
		errors.Is(err, ErrExporting)
}

// Wipe drops all data and positions. It comes before Run.
func (s *Session) Wipe() error {
	have, err := s.sink.ask(s.conn, "RESUME", Replace)
	if err == nil {
		s.sink.have = have
	}
	return err
}

// Catalogs returns the stored search indexes by source. It comes before Run.
func (s *Session) Catalogs() (map[string]string, error) {
	r, err := s.conn.Do("IMPORT", "STATUS", "INDEXES")
	catalogs := map[string]string{}
	for i := 0; i < len(r.List); i += 2 {
		catalogs[r.At(i).String()] = r.At(i + 1).String()
	}
	return catalogs, err
}

// Send queues a batch and empties it; it waits while too much is not committed. Run calls committed,
// which must not wait. What is sent after End is dropped.
func (s *Session) Send(ctx context.Context, source, position string, b *Batch, committed func()) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sink.serial++
	position = fmt.Sprintf("%s.%d %s", s.sink.name, s.sink.serial, position)
	r := &request{source: source, position: position, bytes: b.request(source, position), done: committed}
	if *b = (Batch{body: b.body[:0]}); cap(b.body) > windowBytes {
		b.body = nil
	}
	return s.enqueue(ctx, r)
}

func (s *Session) enqueue(ctx context.Context, r *request) error {
	if s.ended {
		return nil
	}
	if err := s.window.Acquire(ctx, r.weight()); err != nil {
		return err
	}
	s.ended = r.end
	s.queue <- r // the window leaves room
	return nil
}

// Drain waits until all that was sent is committed.
func (s *Session) Drain(ctx context.Context) error {
	if err := s.window.Acquire(ctx, windowBytes); err != nil {
		return context.Cause(ctx)
	}
	s.window.Release(windowBytes)
	return nil
}

// End opens the shard for writes, after all that was sent. After an error it may be open or not.
func (s *Session) End(ctx context.Context) error {
	s.mu.Lock()
	err := s.enqueue(ctx, &request{end: true, bytes: []byte("*2\r\n$6\r\nIMPORT\r\n$3\r\nEND\r\n"), done: func() {}})
	s.mu.Unlock()
	if err != nil {
		return err
	}
	return s.Drain(ctx)
}

// Run delivers what is sent until ctx ends or the session cannot go on. It tells
// problem what it is waiting out, and nil when that is over.
func (s *Session) Run(ctx context.Context, problem func(error)) error {
	wait := backoff.Backoff{Most: time.Second}
	mayHaveEnded := false
	for {
		err := s.serve(ctx, func() { wait.Reset(); problem(nil) })
		if n := len(s.sent); respreply.Code(err) == "" && n > 0 && s.sent[n-1].end {
			mayHaveEnded = true
		}
		for err = explain(err); err != nil; err = s.resume(ctx) {
			if mayHaveEnded && errors.Is(err, ErrNoImport) {
				s.settle(len(s.sent))
				return nil
			}
			if ctx.Err() != nil || Final(err) || errors.Is(err, errLost) {
				return err
			}
			problem(err)
			if err := backoff.Sleep(ctx, wait.Next()); err != nil {
				return err
			}
		}
		if len(s.sent) == 0 {
			problem(nil)
		}
	}
}

// resume connects again and settles what has arrived.
func (s *Session) resume(ctx context.Context) error {
	conn, have, err := s.sink.connect(ctx, IfEmpty)
	if err != nil {
		return err
	}
	s.conn = conn
	for i, r := range slices.Backward(s.sent) {
		if !r.end && have[r.source] == r.position {
			s.settle(i + 1)
			break
		}
	}
	if !maps.Equal(have, s.sink.have) {
		return errLost
	}
	return nil
}

// settle takes the first n unanswered requests for committed.
func (s *Session) settle(n int) {
	for _, r := range s.sent[:n] {
		s.committed(r)
	}
	s.sent = s.sent[n:]
}

func (s *Session) committed(r *request) {
	if !r.end {
		s.sink.have[r.source] = r.position
	}
	r.done()
	s.window.Release(r.weight())
}

// serve uses the connection until it fails, and leaves in s.sent what has no answer.
func (s *Session) serve(ctx context.Context, worked func()) error {
	conn, again := s.conn, s.sent
	s.sent = nil
	flying := make(chan *request, windowBatches)
	for _, r := range again {
		flying <- r
	}
	g, ctx := errgroup.WithContext(ctx)
	context.AfterFunc(ctx, conn.Close)
	var sendErr error // the reader returns it, unless it still gets the node's reason
	g.Go(func() error {
		defer close(flying)
		sendErr = s.transmit(ctx, conn, again, flying)
		return nil
	})
	g.Go(func() error {
		for {
			select {
			case r, more := <-flying:
				if !more {
					return sendErr
				}
				reply, err := conn.Next()
				if err = errors.Join(err, reply.Err); err != nil {
					s.sent = append(s.sent, r)
					return err
				}
				s.committed(r)
				worked()
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
	})
	err := g.Wait()
	for r := range flying {
		s.sent = append(s.sent, r)
	}
	return err
}

// transmit sends the unanswered requests again, and then those of the queue, until that fails or ctx ends.
func (s *Session) transmit(ctx context.Context, conn *wire.Conn, again []*request, flying chan<- *request) error {
	for _, r := range again {
		if err := conn.SendBytes(r.bytes); err != nil {
			return err
		}
	}

	for {
		select {
		case r := <-s.queue:
			flying <- r
			if err := conn.SendBytes(r.bytes); err != nil {
				return err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
