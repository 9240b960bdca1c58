package scrub

import (
	"slices"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/damage"
)

// base is a snapshot from which the log continues.
type base struct {
	name     string
	seq      uint64
	intact   bool
	fromNode bool
	repair   bool // readers do not fall back to an earlier one
}

// history is what decides whether a shard's log is complete. Its methods do no I/O.
type history struct {
	segments []s3segments.SegmentInfo // by first entry
	problems map[string]problem       // by key
	bases    []base
	end      uint64
	cleaned  uint64 // see snapshot.CleanedUpTo
	mirrored bool   // a mirror has written to the bucket
	recorded []damage.Finding
}

func (h history) intact() []s3segments.SegmentInfo {
	return slices.DeleteFunc(slices.Clone(h.segments), func(i s3segments.SegmentInfo) bool { return h.problems[i.Key] != noProblem })
}

// furthest returns the last entry in any snapshot, or in an intact one.
func (h history) furthest(intact bool) (seq uint64) {
	for _, b := range h.bases {
		if b.intact || !intact {
			seq = max(seq, b.seq)
		}
	}
	return seq
}

// loads reports whether the end of the log can be restored.
func (h history) loads() bool {
	from := h.furthest(true)
	if slices.ContainsFunc(h.bases, func(b base) bool { return b.repair && b.seq > from }) {
		return false
	}
	return from >= h.end || len(s3segments.Holes(h.intact(), from+1, h.end)) == 0
}

// holes returns the runs of entries that should be in an intact segment and are not.
func (h history) holes() (found []damage.Finding) {
	first := h.furthest(false) + 1
	if len(h.segments) > 0 {
		first = min(first, h.segments[0].First)
	}
	if first > h.end {
		return nil
	}
	for _, r := range s3segments.Holes(h.intact(), first, h.end) {
		f := damage.Finding{Kind: damage.Log, First: r.First, Last: r.Last, Problem: missing.text, Critical: r.Last > h.furthest(true)}
		for _, i := range h.segments {
			if i.First <= r.Last && r.First <= i.Last {
				f.Key = i.Key
				f = h.problems[i.Key].describe(f)
			}
		}
		switch {
		case f.Critical, f.Problem != missing.text:
		case r.Last <= h.cleaned:
			continue
		case h.bridged(r):
			f.Kind = damage.Gap
		}
		found = append(found, f)
	}
	return found
}

// bridged reports whether the log was continued from a snapshot at the end of a hole. That snapshot may be gone by now.
func (h history) bridged(hole s3segments.Range) bool {
	last := hole.Last
	for _, i := range h.segments {
		if i.First == hole.Last+1 {
			last = max(last, i.Last-1)
		}
	}
	return slices.ContainsFunc(h.bases, func(b base) bool { return (b.fromNode || h.mirrored) && hole.Last <= b.seq && b.seq <= last }) ||
		slices.ContainsFunc(h.recorded, func(f damage.Finding) bool {
			return f.Kind == damage.Gap && f.First == hole.First && f.Last == hole.Last
		})
}
