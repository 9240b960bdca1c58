package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

// publishTries bounds how often a repair is published because another snapshot has overtaken it.
const publishTries = 3

var (
	errReplaced       = errors.New("the request was withdrawn or replaced")
	errPrimaryChanged = errors.New("the shard's primary has changed")
)

// serve makes and executes requests until ctx ends.
func (r *Repairer) serve(ctx context.Context) error {
	tick := cadence.NewTicker(considerEvery)
	defer tick.Stop()
	for {
		var err error
		select {
		case <-r.wake:
		case <-tick.C:
			r.Irreplaceable() // a peer may have halted
			err = r.request(ctx)
		case <-ctx.Done():
			return ctx.Err()
		}
		if f := locked(r, r.facts); f.mayClaim(time.Now()) {
			err = r.claim(ctx, f.record.Request.ID)
		}
		if err != nil && ctx.Err() == nil && !errors.Is(err, etcdfence.ErrRepairRunning) {
			r.env.Logger.Warn("cannot store a repair's request in etcd", "err", err)
		}
	}
}

// request asks for the verification that follows a repair, or for a repair of storage.
func (r *Repairer) request(ctx context.Context) (err error) {
	switch f := locked(r, r.facts); {
	case f.role != engine.Loading && locked(r, func() bool { return r.reverify }):
		if _, err = r.env.Shard.RequestVerification(ctx); err == nil {
			r.update(func() { r.reverify = false })
		}
	case f.mustRepairStorage(time.Now()):
		_, err = r.env.Shard.RequestRepair(ctx, etcdfence.RepairRequest{Action: etcdfence.KeepNodes, Reason: "storage differs from the nodes"})
	}
	return err
}

// claim executes a request unless another node is first, and records the outcome.
func (r *Repairer) claim(ctx context.Context, id string) error {
	record, err := r.env.Shard.UpdateRepair(ctx, func(record *etcdfence.Repair) error {
		if q := &record.Request; q.ID == id && q.Waiting(time.Now()) {
			q.Node, q.Claim = r.env.NodeID, r.env.Key
		}
		return nil
	})
	q := record.Request
	if err != nil || q.Claim != r.env.Key || q.Done {
		return err
	}
	log := r.env.Logger.With("action", q.Action)
	log.Warn("starting a repair", "why", q.Reason)
	if err := r.execute(ctx, &q); err != nil {
		log.Error("the repair failed", "err", err)
		q.Error = printable.Line(err.Error())
	} else {
		log.Warn("the repair is complete", "snapshot", q.Snapshot, "saved", q.Saved, "entries with skipped effects", q.Skipped)
	}
	q.Done = true
	return r.retry(ctx, "record the end of a repair", func(ctx context.Context) error { return r.finish(ctx, q) })
}

func (r *Repairer) finish(ctx context.Context, q etcdfence.RepairRequest) error {
	f := locked(r, r.facts)
	resolved := q.Error == "" && q.Action != etcdfence.PublishSnapshot
	highest := f.loaded // etcd may have been restored from a backup
	for _, p := range f.peers {
		highest = max(highest, p.Repair.Generation)
	}
	_, err := r.env.Shard.UpdateRepair(ctx, func(record *etcdfence.Repair) error {
		if record.Request.ID != q.ID || record.Request.Done {
			return nil
		}
		if record.Request = q; resolved {
			record.Generation = max(record.Generation, highest) + 1
			if q.Snapshot != "" && q.Action != etcdfence.KeepNodes {
				record.Floor = record.Generation
			}
		}
		return nil
	})
	r.update(func() { r.reverify = r.reverify || resolved })
	return err
}

// execute fills in the results of a request.
func (r *Repairer) execute(ctx context.Context, q *etcdfence.RepairRequest) error {
	if q.Action == etcdfence.KeepLog {
		return r.keepLog(ctx, q)
	}
	began := locked(r, r.facts)
	if q.Action == etcdfence.PublishSnapshot {
		if err := r.compareWithPeers(ctx); err != nil {
			return err
		}
	}
	lock, err := acquire(ctx, r.env.NodeID, r.env.Shard.BecomeSnapshotter)
	if err != nil {
		return err
	}
	defer lock.Close()
	may := func(ctx context.Context) error {
		select {
		case <-lock.Lost():
			return errors.New("the shard's snapshot lock was lost")
		default:
		}
		switch f := locked(r, r.facts); {
		case f.standby:
			return errors.New("a standby publishes no snapshots")
		case q.Action == etcdfence.KeepPrimary:
			return r.checkTerm(ctx, q.ID, q.Epoch)
		case f.role == engine.Loading || f.data != began.data || f.blamed():
			return errors.New("the node's data is no longer trusted")
		}
		return r.checkRequest(ctx, q.ID)
	}
	storage, err := r.open(ctx, may)
	if err != nil {
		return err
	}
	switch q.Action {
	case etcdfence.KeepPrimary:
		return r.keepMemory(ctx, storage, engine.Primary, q)
	case etcdfence.KeepNodes:
		return r.keepMemory(ctx, storage, engine.Replica, q)
	case etcdfence.PublishSnapshot:
		m, err := storage.Repo.CreateFromNode(ctx, snapshot.NodeOptions{
			Name: snapshot.AutomaticName(r.env.Number, time.Now()), Source: snapshot.Automated, Shard: storage.Source, Read: r.memory(began.role),
		})
		if m != nil {
			q.Snapshot = m.Name
		}
		return err
	}
	return fmt.Errorf("this version does not support the action %q", q.Action)
}

// compareWithPeers fails unless a new round of verification finds the primary's data here. A snapshot of corrupt data
// would outvote the healthy nodes. A round in which they agree is void, because storage is damaged.
func (r *Repairer) compareWithPeers(ctx context.Context) error {
	request, err := r.env.Shard.RequestVerification(ctx)
	for ; err == nil; err = backoff.Sleep(ctx, considerEvery) {
		found, err := verdict.Read(ctx, r.env.Shard)
		f := locked(r, r.facts)
		switch f.verdict = found.Last; {
		case err != nil:
			return err
		case f.inDoubt():
			return errors.New("the nodes have different data: run " + r.env.Command)
		case f.incomparable(), found.Served >= request && f.agreed(found):
			return nil
		case found.Served >= request, f.role == engine.Loading:
			return errors.New("the node's data could not be compared with the primary's: " + cmp.Or(found.Void, "it took no part in the verification"))
		}
	}
	return err
}

// open is Env.Storage, but fails early if nothing could be published.
func (r *Repairer) open(ctx context.Context, may func(context.Context) error) (snapshot.Repair, error) {
	if err := may(ctx); err != nil {
		return snapshot.Repair{}, err
	}
	return r.env.Storage(ctx, may)
}

func (r *Repairer) keepMemory(ctx context.Context, storage snapshot.Repair, role engine.Role, q *etcdfence.RepairRequest) (err error) {
	if q.Saved, q.Skipped, err = storage.SaveLog(ctx); err != nil {
		return fmt.Errorf("save the log's version: %w", err)
	}
	for range publishTries {
		if q.Snapshot, err = storage.PublishMemory(ctx, r.memory(role)); !errors.Is(err, snapshot.ErrSuperseded) {
			break
		}
	}
	return err
}

// keepLog runs on the primary, or on a halted node if there is none. The primary steps down before it saves its data,
// so the saved version has every write that it acknowledged.
func (r *Repairer) keepLog(ctx context.Context, q *etcdfence.RepairRequest) error {
	leaderless := func(ctx context.Context) error { return r.checkTerm(ctx, q.ID, 0) }
	storage, err := r.env.Storage(ctx, leaderless)
	if err != nil {
		return err
	}
	if q.Epoch != 0 {
		if err := r.depose(ctx, storage, q); err != nil {
			return err
		}
	}
	switch err := leaderless(ctx); {
	case r.env.Standby(), errors.Is(err, errPrimaryChanged) && q.Epoch != 0: // a new primary has applied the whole log
		return nil
	case err != nil:
		return err
	}
	q.Snapshot, q.Skipped, err = storage.PublishLog(ctx)
	return err
}

// depose quarantines the primary, and the replicas that differ from storage, once storage has proved to be readable.
func (r *Repairer) depose(ctx context.Context, storage snapshot.Repair, q *etcdfence.RepairRequest) error {
	if _, err := storage.CheckLog(ctx); err != nil {
		return fmt.Errorf("the log's version cannot be built, so nothing was changed: %w. "+
			"After an outage, try again; if storage is damaged, use --keep primary once a node with the right data leads", err)
	}
	if err := r.checkTerm(ctx, q.ID, q.Epoch); err != nil {
		return err
	}
	if v := locked(r, r.facts).verdict; v.Differs() {
		_, err := r.env.Shard.UpdateRepair(ctx, func(record *etcdfence.Repair) error {
			record.Rejected = v.Time.UnixNano()
			return nil
		})
		if err != nil {
			return err
		}
	}
	r.update(func() { r.cause = deposed })
	return r.await(ctx, func() bool {
		r.env.StepDown() // repeatedly, because a campaign may have been under way
		q.Saved = r.saved
		return r.secured || r.cause != deposed
	})
}

func (r *Repairer) checkRequest(ctx context.Context, id string) error {
	record, err := r.env.Shard.Repair(ctx)
	if err == nil && record.Request.ID != id {
		return errReplaced
	}
	return err
}

// checkTerm is checkRequest, and requires that the node leads in an epoch. For 0, no other node may lead.
func (r *Repairer) checkTerm(ctx context.Context, id string, epoch int64) error {
	st, err := r.env.Shard.State(ctx)
	if err != nil {
		return err
	}
	if l := st.Leader; l != nil && l.NodeID != r.env.NodeID || epoch != 0 && (l == nil || l.Epoch != epoch) {
		return errPrimaryChanged
	}
	return r.checkRequest(ctx, id)
}
