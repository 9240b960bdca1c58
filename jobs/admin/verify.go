package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/wal"
)

// LogProblem is one piece of damage in a log.
type LogProblem struct {
	Object  string `json:"object"` // an s3:// URL, or a part of etcd
	Problem string `json:"problem"`
	// Unreadable is set if the store does not deliver the object, which may be temporary.
	Unreadable bool `json:"unreadable,omitempty"`
	// DataKey is set if the shard's data key is damaged, rather than its log.
	DataKey bool `json:"data_key,omitempty"`
}

// LogReport is the result of VerifyLog.
type LogReport struct {
	Shard      int          `json:"shard"`
	OK         bool         `json:"ok"`
	First      uint64       `json:"first"` // First and Last are the range that should exist
	Last       uint64       `json:"last"`
	Entries    uint64       `json:"entries"` // read and verified
	InSegments uint64       `json:"in_segments"`
	InHead     uint64       `json:"in_head"`
	Bytes      int64        `json:"bytes"` // of their payloads
	Epochs     int          `json:"epochs"`
	Segments   int          `json:"segments"`
	Snapshots  int          `json:"snapshots"` // whose position matches the log
	Chain      string       `json:"chain"`     // running checksum after the last entry
	Findings   []LogProblem `json:"findings"`
}

// VerifyLog reads the shard's whole log and checks its checksum chain, and that the sealed pointer
// and all snapshots refer to it. Damage goes into the report and does not stop the verification.
// An error means that it could not finish; the report then covers what was read until then.
// progress, which may be nil, is called periodically with the current and the last entry.
func (s Shard) VerifyLog(ctx context.Context, progress func(entry, last uint64)) (LogReport, error) {
	v := &verifier{
		shard: s, store: s.cluster.Store, log: s.StoredLog(), progress: progress,
		report: LogReport{Shard: s.Number, Findings: []LogProblem{}}, marks: map[uint64][]mark{},
	}
	if keys := s.cluster.Keys; keys.MasterKey() != "" {
		v.useKeys(ctx, keys.Shard(s.Number))
	}
	err := v.verify(ctx)
	return v.report, err
}

// mark is a position that something claims to be on the log.
type mark struct {
	pos    wal.Position
	object string
	isSnap bool
}

// verifier is the state of one VerifyLog.
type verifier struct {
	shard    Shard
	store    *s3segments.Store
	log      *logread.Log
	progress func(entry, last uint64)
	report   LogReport
	marks    map[uint64][]mark // by seq, until they are met
	epoch    int64             // of the last entry
	keys     *keyring.Reader   // nil: without a master key, checksums are all that can be checked
}

// useKeys makes the verifier decrypt entries, unless the data key is damaged: every segment would be blamed for that.
// Other errors recur at the first encrypted entry.
func (v *verifier) useKeys(ctx context.Context, ring *keyring.Ring) {
	if err := ring.Refresh(ctx); errors.Is(err, wal.ErrCorrupt) {
		v.report.Findings = append(v.report.Findings, LogProblem{Object: "data key", Problem: err.Error(), DataKey: true})
		return
	}
	v.keys = ring.Reader()
}

func (v *verifier) find(object, format string, args ...any) {
	v.report.Findings = append(v.report.Findings, LogProblem{Object: object, Problem: fmt.Sprintf(format, args...)})
}

func (v *verifier) findUnreadable(e *s3segments.UnreadableError) {
	v.report.Findings = append(v.report.Findings, LogProblem{Object: v.store.URL(e.Key), Problem: "unreadable: " + e.Reason, Unreadable: true})
}

// verify fills in the report; an error is what kept it from looking.
func (v *verifier) verify(ctx context.Context) error {
	st, err := v.shard.State(ctx)
	if err != nil {
		return err
	}
	infos, err := v.log.Segments.List(ctx)
	if err == nil {
		infos, err = snapshot.WithoutStrays(ctx, v.shard.Snapshots, v.shard.Number, infos, st.Sealed)
	}
	if err != nil {
		return err
	}
	snapshots, err := v.shard.Snapshots.List(ctx)
	if err != nil {
		return err
	}
	// What lies past the log's end, or beside it, is not met on the walk.
	if err := v.shard.Snapshots.CheckHistory(ctx, v.shard.Number, v.shard.Fence); errors.Is(err, snapshot.ErrOtherHistory) {
		v.find("etcd", "%v", err)
	} else if err != nil {
		return err
	}
	v.report.Last = st.Tail
	v.report.First = st.Sealed.Seq + 1
	for _, s := range infos {
		v.report.First = min(v.report.First, s.First)
	}
	v.report.Segments = len(infos)
	v.markSnapshots(ctx, snapshots, st.Tail)
	v.checkStart(snapshots)
	pos, err := v.walkSegments(ctx, infos, st.Sealed)
	if err != nil {
		return err
	}
	if pos, err = v.walkHead(ctx, pos, st.Tail); err != nil {
		return err
	}
	v.report.Chain = fmt.Sprintf("%016x", pos.Chain)
	v.report.OK = len(v.report.Findings) == 0
	return nil
}

// markSnapshots notes where the snapshots stand.
func (v *verifier) markSnapshots(ctx context.Context, all []snapshot.Summary, tail uint64) {
	for _, sum := range all {
		object := v.store.URL(bucketkeys.Manifest(sum.Name))
		if e, ok := errors.AsType[*s3segments.UnreadableError](sum.Err); ok {
			v.findUnreadable(e)
			continue
		} else if sum.Err != nil {
			v.find(object, "%v", sum.Err)
			continue
		}
		part, err := sum.Manifest.Find(v.shard.Number)
		if err != nil {
			continue // of other shards
		}
		pos := wal.Position(part.Position)
		if pos.Seq > tail {
			// Of a log that had gone further; made since the tail was read; or mirrored ahead of a standby.
			if st, err := v.shard.Fence.State(ctx); err == nil && pos.Seq > st.Tail && !st.Sealed.Mode.Standby() {
				v.find(object, "refers to %v, but the log ends at entry %d", pos, st.Tail)
			}
			continue
		}
		v.mark(mark{pos: pos, object: object, isSnap: true})
	}
}

func (v *verifier) mark(m mark) { v.marks[m.pos.Seq] = append(v.marks[m.pos.Seq], m) }

// checkStart makes sure that the data before the oldest entry is somewhere.
func (v *verifier) checkStart(all []snapshot.Summary) {
	if v.report.First == 1 {
		return
	}
	for _, sum := range all {
		if sum.Err != nil {
			continue
		}
		if part, err := sum.Manifest.Find(v.shard.Number); err == nil && part.Position.Seq+1 >= v.report.First {
			return
		}
	}
	v.find(v.store.URL(bucketkeys.Shards), "the log begins at entry %d, and no snapshot covers the earlier entries", v.report.First)
}

// reached notes a place on the log and compares it with what claims to be there.
func (v *verifier) reached(pos wal.Position) {
	for _, m := range v.marks[pos.Seq] {
		if m.pos != pos {
			v.find(m.object, "refers to %v, but the log has %v", m.pos, pos)
		} else if m.isSnap {
			v.report.Snapshots++
		}
	}
	delete(v.marks, pos.Seq)
}

// entry counts an entry that was read and follows the one before.
func (v *verifier) entry(ctx context.Context, e *wal.Entry) error {
	if v.keys != nil {
		if _, err := v.keys.Open(ctx, e); err != nil {
			return err
		}
	}
	v.report.Entries++
	v.report.Bytes += int64(len(e.Payload))
	if e.Epoch != v.epoch {
		v.epoch = e.Epoch
		v.report.Epochs++
	}
	v.reached(e.Position())
	if v.progress != nil && e.Seq%1024 == 0 {
		v.progress(e.Seq, v.report.Last)
	}
	return nil
}

// walkSegments reads the segments that lead to the sealed pointer, and those
// beside them. It returns the place that the head must continue.
func (v *verifier) walkSegments(ctx context.Context, infos []s3segments.SegmentInfo, sealed etcdfence.Sealed) (wal.Position, error) {
	main, err := v.path(infos, sealed.Seq)
	if err != nil {
		return wal.Position{}, err
	}
	onPath := map[string]bool{}
	for _, s := range main {
		onPath[s.Key] = true
	}
	for _, s := range infos {
		if !onPath[s.Key] {
			if err := v.beside(ctx, s); err != nil {
				return wal.Position{}, err
			}
		}
	}
	v.mark(mark{pos: sealed.Position(), object: "etcd: sealed pointer"})
	pos := wal.Position{}
	if v.report.First > 1 && len(main) == 0 {
		pos = sealed.Position()
	}
	v.reached(pos)
	// Runs of segments are fetched in parallel. They start short after damage, which discards what was fetched ahead.
	for length := 1; len(main) > 0; {
		if s := main[0]; s.First > pos.Seq+1 { // the first one, or after a hole or damage
			base, err := v.log.Base(ctx, s)
			if v.damage(s.Key, err) {
				main = main[1:]
				continue
			}
			if err != nil {
				return pos, err
			}
			pos = base
			v.reached(pos)
		}
		run := adjacent(main, length)
		next, err := v.log.Segments.ReadSegments(ctx, run, pos, min(run[len(run)-1].Last, sealed.Seq), func(e *wal.Entry) error {
			v.report.InSegments++
			return v.entry(ctx, e)
		})
		read := len(run)
		length = 2 * read
		if err != nil {
			failed := culprit(run, next, err)
			if !v.damage(run[failed].Key, err) {
				return pos, err
			}
			read, length = failed+1, 1
		}
		pos, main = next, main[read:]
	}
	if pos.Seq != sealed.Seq {
		return sealed.Position(), nil // found fault with already
	}
	return pos, nil
}

// adjacent is the leading segments, up to a limit, that have neither gap nor overlap between them.
func adjacent(segments []s3segments.SegmentInfo, limit int) []s3segments.SegmentInfo {
	n := 1
	for n < min(limit, len(segments)) && segments[n].First == segments[n-1].Last+1 {
		n++
	}
	return segments[:n]
}

// culprit is the index of the segment at which reading a run failed, after it had reached a position.
func culprit(run []s3segments.SegmentInfo, reached wal.Position, err error) int {
	var d *s3segments.DamagedError
	named := errors.As(err, &d)
	for i, s := range run {
		if s.Last > reached.Seq || named && s.Key == d.Key {
			return i
		}
	}
	return len(run) - 1
}

// path chooses the segments to read up to the sealed pointer, in order; holes
// are findings.
func (v *verifier) path(infos []s3segments.SegmentInfo, sealed uint64) ([]s3segments.SegmentInfo, error) {
	var path []s3segments.SegmentInfo
	for next := v.report.First; next <= sealed; {
		chain, err := s3segments.Chain(infos, next, sealed)
		var hole *s3segments.MissingError
		switch {
		case err == nil:
			return append(path, chain...), nil
		case !errors.As(err, &hole):
			return nil, err
		}
		v.find(v.store.URL(bucketkeys.Segments(v.shard.Number)), "%v", hole)
		if hole.From > next {
			if chain, err = s3segments.Chain(infos, next, hole.From-1); err != nil {
				return nil, err
			}
			path = append(path, chain...)
		}
		next = hole.To + 1
	}
	return path, nil
}

// beside reads a segment that the log can be read without, and notes where it
// says it begins and ends.
func (v *verifier) beside(ctx context.Context, s s3segments.SegmentInfo) error {
	base, err := v.log.Base(ctx, s)
	if err == nil {
		v.mark(mark{pos: base, object: v.store.URL(s.Key)})
		var end wal.Position
		end, err = v.log.Segments.ReadSegments(ctx, []s3segments.SegmentInfo{s}, base, s.Last, func(*wal.Entry) error { return nil })
		if err == nil {
			v.mark(mark{pos: end, object: v.store.URL(s.Key)})
		}
	}
	if v.damage(s.Key, err) || errors.Is(err, s3segments.ErrNotFound) { // cleaned up meanwhile
		return nil
	}
	return err
}

// damage makes a finding of an error that says that an object is damaged or unreadable.
func (v *verifier) damage(key string, err error) bool {
	if err == nil {
		return false
	}
	var d *s3segments.DamagedError
	if errors.As(err, &d) {
		v.find(v.store.URL(d.Key), "%v", d.Err)
		return true
	}
	if e, ok := errors.AsType[*s3segments.UnreadableError](err); ok && e.Key == key {
		v.findUnreadable(e)
		return true
	}
	if errors.Is(err, wal.ErrNewerFormat) || !IsMissingOrDamaged(err) || errors.Is(err, s3segments.ErrNotFound) {
		return false
	}
	v.find(v.store.URL(key), "%v", err)
	return true
}

// walkHead reads the head. What is sealed while it does so is read from the new
// segments.
func (v *verifier) walkHead(ctx context.Context, pos wal.Position, tail uint64) (wal.Position, error) {
	next, err := v.log.Read(ctx, pos, tail, func(e *wal.Entry, in logread.Place) error {
		if in == logread.InHead {
			v.report.InHead++
		} else {
			v.report.InSegments++
		}
		return v.entry(ctx, e)
	})
	switch {
	case err == nil && next.Seq < tail:
		v.find("etcd: head", "the log should continue to entry %d but ends at %v", tail, next)
	case err != nil && (IsMissingOrDamaged(err) || errors.Is(err, etcdfence.ErrDiverged)) && ctx.Err() == nil:
		v.find("etcd: head", "after %v: %v", next, err)
	case err != nil:
		return next, err
	}
	return next, nil
}
