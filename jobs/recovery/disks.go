package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
	"github.com/redoubtdb/redoubt/wal"
)

// diskHead is a shard's log head on an etcd disk.
type diskHead struct {
	rescue.Head
	disk string
}

// report is a lower bound, like that of a node which has not answered: the quorum may have continued without the member.
func (h diskHead) report() rescue.Report {
	return rescue.Report{Node: h.disk, Seq: h.Committed.Seq, Epoch: h.Committed.Epoch, Chain: h.Committed.Chain}
}

// headsOn returns the heads of the etcd that owned the shard when the recovery began. That of any other belongs to a
// deleted cluster of the same name, or an earlier recovery has given it up.
func (s *shardRescue) headsOn(disks ...rescue.Disk) (heads []diskHead) {
	if s.Fault == Interrupted || s.Owner == nil {
		return nil
	}
	for _, d := range disks {
		for _, h := range d.Heads {
			if h.Cluster == s.cluster.Name && h.Shard == s.Shard && h.Owner == cmp.Or(s.request.Owner, s.Owner.ID) {
				heads = append(heads, diskHead{h, d.Name})
			}
		}
	}
	return heads
}

// checkDisks refuses to give up writes that an unreadable disk may have.
func (r *Rescue) checkDisks() (err error) {
	if r.AcceptLoss || !slices.ContainsFunc(r.shards, (*shardRescue).inDoubt) {
		return nil
	}
	for _, d := range r.Disks {
		if d.Error != "" {
			err = errors.Join(err, fmt.Errorf("%w if they are in %s, which cannot be read: %s", ErrWouldLose, d.Name, d.Error))
		}
	}
	return err
}

func (s *shardRescue) inDoubt() bool { return s.Fault == EtcdLost && s.result.Loss != NoLoss }

// chooseUnconfirmed chooses the entries after a member's commit index. Each was either committed or never answered, so
// keeping it is correct, and is what raft would do if it elected that member. As in an election, the most advanced raft log
// wins. A disk that any shard's log has passed or contradicts is not used, because another leader may have replaced its end.
// Such a disk does not outvote the others either: old copies that have held an election have a higher term.
func (r *Rescue) chooseUnconfirmed(ctx context.Context) error {
	disks := slices.SortedFunc(slices.Values(r.Disks), func(a, b rescue.Disk) int {
		return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index))
	})
	for _, d := range disks {
		runs, usable := map[*shardRescue][]rescue.Entry{}, true
		for _, s := range r.shards {
			for _, h := range s.headsOn(d) {
				entries := rescue.Entries{}
				l, err := r.Cluster.storedLog(ctx, s.Shard)
				if err := errors.Join(err, entries.Add(h.Entries...)); err != nil {
					return err
				}
				usable = usable && (l.end() == h.End || l.add(entries.Ending(h.End), l.end()))
				runs[s] = l.added
			}
		}
		for s, run := range runs {
			if usable && s.inDoubt() {
				s.unconfirmed = run
			}
		}
	}
	return nil
}

// keepUnconfirmed stores those entries. It runs after the takeover, because they must not enter a log that the old etcd
// could still continue.
func (r *Rescue) keepUnconfirmed(ctx context.Context, shard int) error {
	s := r.shard(shard)
	if s == nil || len(s.unconfirmed) == 0 {
		return nil
	}
	l, err := r.Cluster.storedLog(ctx, shard)
	if err != nil || !l.add(s.unconfirmed, l.end()) {
		return err
	}
	for i, added := range l.added {
		e, err := wal.Decode(added.Encoded)
		if err == nil {
			_, err = wal.Resolve(ctx, e, l.objects)
		}
		if errors.Is(err, s3segments.ErrNotFound) { // clean-up has found it uncommitted
			l.added = l.added[:i]
			break
		} else if err != nil {
			return err
		}
	}
	s.result.FromDisks += len(l.added)
	return l.seal(ctx)
}
