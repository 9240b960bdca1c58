package importer

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/internal/text/advice"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

// brake is how a source is kept from taking writes during and after the switch.
type brake struct {
	kind    brakeKind
	release []string // the command that undoes it
}

type brakeKind int

const (
	// byWord: somebody has stopped the writers.
	byWord brakeKind = iota
	// byPause: writes wait. Only this one stops expiry as well.
	byPause
	// byReplicas: writes are refused for want of replicas. It is for Redis before 6.2, whose
	// pause holds up the comparison too, and cannot be ended.
	byReplicas
)

const (
	minReplicas     = "min-replicas-to-write"
	tooManyReplicas = "9999"
)

var errStopWriters = fmt.Errorf("stop the writers yourself, then switch with %w", advice.WritersStopped)

// chooseBrake finds out how a source can be stopped, without changing it.
func (a *attempt) chooseBrake(conn *wire.Conn, in wire.Info) (b brake, err error) {
	switch {
	case in["role"] == "slave":
		return b, fmt.Errorf("%w: it is a replica, and writes go to its primary %q: use the primary as the source", ErrSwitch, in["master_host"]+":"+in["master_port"])
	case a.WritersStopped:
		return b, nil
	case a.Scan:
		return b, fmt.Errorf("%w: a copy by SCAN does not follow writes: %w", ErrSwitch, errStopWriters)
	case !in.Before(6, 2):
		b = brake{byPause, []string{"CLIENT", "UNPAUSE"}}
		// A transaction checks names and rights as it queues.
		if _, err = conn.Do("MULTI"); wire.Refused(err) {
			return b, nil // the switch will show
		}
		if err == nil {
			_, err = conn.All([]string{"CLIENT", "PAUSE", "0", "WRITE"}, b.release, []string{"DISCARD"})
		}
	case in.Int("number_of_cached_scripts") > 0:
		return b, fmt.Errorf("%w: before Redis 6.2, scripts cannot be prevented from writing while the data is compared: %w", ErrSwitch, errStopWriters)
	default:
		var r respreply.Reply
		r, err = conn.Do("CONFIG", "GET", "min-replicas-*")
		if err == nil && r.Field(maxLag).Int() == 0 {
			return b, fmt.Errorf("%w: before Redis 6.2, the importer stops writes with %s, which min-replicas-max-lag 0 disables: %w", ErrSwitch, minReplicas, errStopWriters)
		}
		b = brake{byReplicas, resetCommand(r.Field(minReplicas).String())}
	}
	if wire.Refused(err) {
		err = fmt.Errorf("%w: cannot pause its writes (%w): grant that permission, or %w", ErrSwitch, err, errStopWriters)
	}
	return b, err
}

// apply stops writes, for d if the brake knows time.
func (b brake) apply(conn *wire.Conn, d time.Duration) (err error) {
	switch b.kind {
	case byPause:
		_, err = conn.Do("CLIENT", "PAUSE", strconv.FormatInt(d.Milliseconds(), 10), "WRITE")
	case byReplicas:
		_, err = conn.Do("CONFIG", "SET", minReplicas, tooManyReplicas)
	}
	return err
}

// undo lets a source take writes again, by a new connection and even if ctx has ended.
func (b brake) undo(ctx context.Context, s Server) error {
	if b.kind == byWord {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), dialTimeout)
	defer cancel()
	conn, err := s.connect(ctx)
	if err == nil {
		_, err = conn.Do(b.release...)
	}
	return err
}
