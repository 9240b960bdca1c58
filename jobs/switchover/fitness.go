package switchover

import (
	"context"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
)

// refuseUnfit returns ErrRefused if a finding blocks an action.
func refuseUnfit(found fitness.Findings, a fitness.Action) error {
	switch reason := found.Blocking(a); {
	case reason == "":
		return nil
	case a == fitness.Promote && found.Blocking(fitness.PromoteAndEvict) == "":
		return pairing.Refuse("the standby is not fit: %s. To promote it anyway, add --allow-key-loss", reason)
	case a == fitness.MoveClients:
		return pairing.Refuse("the standby is not fit: %s. If your applications are prepared for that, add --allow-client-changes", reason)
	default:
		return pairing.Refuse("the standby is not fit: %s", reason)
	}
}

// checkPairing refuses a new standby that was given another master key than its source has.
func (r *Region) checkPairing(ctx context.Context) error {
	planned := &fitness.Report{Time: time.Now(), Shards: []fitness.Shard{{KeyError: missingKey(ctx, r.cfg.Cluster.Keys.In(r.cfg.Other), 0)}}}
	return refuseUnfit(fitness.Check(nil, planned, planned.Time), fitness.Pair)
}

// examineAsStandby checks this region as it is now against a report of its source.
func (r *Region) examineAsStandby(ctx context.Context, own *pairing.Record, source *fitness.Report) (fitness.Findings, error) {
	report, err := readReport(ctx, r.cfg, own)
	if err == nil {
		err = examineBucket(ctx, r.cfg.Cluster, report)
	}
	if err != nil {
		return nil, err
	}
	return fitness.Check(source, report, report.Time), nil
}

// promotionFindings needs nothing from the other region.
func (r *Region) promotionFindings(ctx context.Context, own *pairing.Record) (fitness.Findings, error) {
	source, err := pairstore.PublishedReport(ctx, r.cfg.Cluster.Etcd, r.cfg.Cluster.Name, own, own.Peer)
	if err != nil {
		return nil, err
	}
	return r.examineAsStandby(ctx, own, source)
}

// switchoverFindings compares this region, in either role, with the newest report that it can get of the other.
func (r *Region) switchoverFindings(ctx context.Context, own *pairing.Record) (fitness.Findings, error) {
	theirs, err := r.peerReport(ctx, own)
	if err != nil {
		return nil, err
	}
	if own.Role() == pairing.RoleStandby {
		return r.examineAsStandby(ctx, own, theirs)
	}
	ours, err := readReport(ctx, r.cfg, own)
	return fitness.Check(ours, theirs, time.Now()), err
}

// peerReport reads the other region's report from its bucket, or else the copy in etcd.
func (r *Region) peerReport(ctx context.Context, own *pairing.Record) (*fitness.Report, error) {
	if r.other != nil {
		ctx, cancel := context.WithTimeout(ctx, peerTimeout)
		defer cancel()
		if report, err := r.other.Report(ctx, own.Peer); err == nil {
			return report, nil
		}
	}
	return pairstore.PublishedReport(ctx, r.cfg.Cluster.Etcd, r.cfg.Cluster.Name, own, own.Peer)
}

// checkSwitchover refuses a request that the standby would decline, and passes other findings to the caller.
func (r *Region) checkSwitchover(ctx context.Context, o Options) error {
	own, _, err := pairstore.Published(ctx, r.cfg.Cluster.Etcd, r.cfg.Cluster.Name)
	if err != nil || !own.HasStandby() {
		return err
	}
	found, err := r.switchoverFindings(ctx, own)
	if err == nil {
		err = refuseUnfit(found, fitness.Switchover)
	}
	if err == nil && !o.AllowClientChanges {
		err = refuseUnfit(found, fitness.MoveClients)
	}
	if err == nil && o.Warn != nil {
		o.Warn(found)
	}
	return err
}

// vet sets o.Unfit in a standby that is asked to take over. It always checks before the standby reports that it is
// ready, and now and then while it catches up, which an unfit one may never do.
func (d *daemon) vet(ctx context.Context, o *observation) error {
	if !o.Asked() {
		return nil
	}
	ready := slices.ContainsFunc(pairing.Next(o.View).Steps, func(s pairing.Step) bool { return s.Record.In(pairing.Ready) })
	if !ready && (time.Since(d.changed) < recheckEvery || time.Since(d.vetted) < recheckEvery) {
		return nil
	}
	found, err := d.switchoverFindings(ctx, o.Own)
	o.Unfit, d.vetted = found.Blocking(fitness.Switchover), time.Now()
	return err
}

// reportNow publishes the primary region's current settings, against which the standby is about to be checked.
func (r *Region) reportNow(ctx context.Context, own *pairing.Record) error {
	report, err := readReport(ctx, r.cfg, own)
	if err != nil {
		return err
	}
	return r.publishReport(ctx, own, report)
}
