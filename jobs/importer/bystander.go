package importer

import (
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

// A source counts the importer among its replicas, although it cannot be promoted. This file keeps that from
// weakening the source's own high availability. Package replica does the part that belongs to the link.

// promotable tells whether a replica has announced a port. An importer has not.
func promotable(r wire.Replica) bool { return r.Port > 0 }

// writeQuorum is a source's min-replicas-to-write and min-replicas-max-lag.
type writeQuorum struct{ replicas, maxLag int64 }

// assumedQuorum applies when the source has a quorum but does not allow CONFIG GET: the smallest, with Redis's
// default lag.
var assumedQuorum = writeQuorum{replicas: 1, maxLag: 10}

// hasQuorum tells whether min-replicas-to-write is in effect. INFO has this field only then.
func hasQuorum(in wire.Info) bool {
	return in["role"] == "master" && in["min_slaves_good_slaves"] != ""
}

// check returns an error if the source's own replicas do not meet the quorum.
func (q writeQuorum) check(in wire.Info) error {
	if fmt.Sprint(q.replicas) == tooManyReplicas {
		return nil // an earlier switch has retired the source, and the importer cannot complete that quorum
	}
	var good int64
	for _, r := range in.Replicas() {
		if promotable(r) && r.Online && r.Lag <= q.maxLag {
			good++
		}
	}
	if good >= q.replicas {
		return nil
	}
	return fmt.Errorf("it has too few replicas (%d, where %s requires %d), and the importer disconnects so that it is not counted: "+
		"restore a replica, lower the setting, or switch", good, minReplicas, q.replicas)
}

// failoverIsStuck tells whether the source runs a FAILOVER that only the importer's presence allowed, and that
// would block writes for ever.
func failoverIsStuck(in wire.Info) bool {
	switch in["master_failover_state"] {
	case "waiting-for-sync":
		for _, r := range in.Replicas() {
			if promotable(r) {
				return false
			}
		}
		return true
	case "failover-in-progress":
		return in.Int("master_port") <= 0
	}
	return false
}

// abortStuckFailover makes the source writable again. Without the importer, it would have refused that FAILOVER.
func abortStuckFailover(conn *wire.Conn, in wire.Info) (aborted bool, _ error) {
	if !failoverIsStuck(in) {
		return false, nil
	}
	if _, err := conn.Do("FAILOVER", "ABORT"); err != nil {
		// Not wrapped: a refusal does not end the import.
		return false, errors.New("its FAILOVER has no replica to promote and blocks writes: send it FAILOVER ABORT (" + err.Error() + ")")
	}
	return true, nil
}

// bystander checks one source at each poll.
type bystander struct {
	a            *attempt
	s            *source
	configDenied bool
}

// check aborts a stuck failover, and suspends the link while it could complete the source's write quorum or
// delay its shutdown. The switch needs the link, and stops writes itself.
func (b *bystander) check(conn *wire.Conn, in wire.Info) error {
	aborted, err := abortStuckFailover(conn, in)
	b.a.meter.problem(b.s.name+" failover", atSource(b.s.Server, err))
	if aborted {
		b.a.Logger.Warn(fmt.Sprintf("source %v: aborted a FAILOVER that had no replica to promote", b.s.Server))
	}
	if in["shutdown_in_milliseconds"] != "" && b.s.committed.Load() >= in.Offset() {
		// The source would wait until shutdown-timeout for the last byte to be acknowledged.
		b.s.link.Suspend(errors.New("it is shutting down"))
		return nil
	}
	if !hasQuorum(in) || b.a.switching.Load() {
		b.s.link.Suspend(nil)
		return nil
	}
	q, err := b.quorum(conn)
	if err == nil {
		b.s.link.Suspend(q.check(in))
	}
	return err
}

func (b *bystander) quorum(conn *wire.Conn) (writeQuorum, error) {
	if b.configDenied {
		return assumedQuorum, nil
	}
	r, err := conn.Do("CONFIG", "GET", "min-replicas-*")
	if b.configDenied = wire.Refused(err); b.configDenied {
		b.a.Logger.Warn(fmt.Sprintf("source %v: cannot read %s (%v); assuming 1", b.s.Server, minReplicas, err))
		return assumedQuorum, nil
	}
	return writeQuorum{r.Field(minReplicas).Int(), r.Field(maxLag).Int()}, err
}
