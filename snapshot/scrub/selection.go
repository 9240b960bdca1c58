package scrub

import "github.com/redoubtdb/redoubt/s3segments/bucketkeys"

// selection is what the surveys of a Run read. The zero value is everything in the first listing.
type selection struct {
	skipped  map[string]bool // by key
	added    map[string]bool // at first skipped
	rotation Rotation
}

// items returns the listed objects that take time to read.
func (s *survey) items() (all []item) {
	var newest uint64
	var base string
	for _, sum := range s.snapshots {
		if part := partOf(sum.Manifest, s.Shard); part != nil && !sum.Manifest.Cut && (base == "" || part.Position.Seq > newest) {
			newest, base = part.Position.Seq, sum.Name
		}
	}
	for _, sum := range s.snapshots {
		if o, listed := s.files[bucketkeys.SnapshotFile(sum.Name, s.Shard)]; listed {
			all = append(all, item{o.Key, o.Size, o.LastModified, sum.Name == base})
		}
	}
	for _, i := range s.segments {
		all = append(all, item{i.Key, i.Size, i.LastModified, i.Last > newest})
	}
	return all
}

// choose applies the Budget to a Run's first listing, and counts the bytes.
func (s *survey) choose() {
	items := s.items()
	if s.Budget != nil && s.added == nil {
		s.added = map[string]bool{}
		s.skipped, s.rotation = s.Budget.plan(items)
	}
	s.total = 0
	for _, i := range items {
		if s.skipped[i.key] {
			s.unread += i.size
		} else {
			s.total += i.size
		}
	}
}

// widen adds what a restore would now use, after a new finding. Only reading that shows whether the damage is
// critical. It reports whether another survey is needed.
func (s *survey) widen() (more bool) {
	if !s.needsSnapshot && len(s.found) <= len(s.recorded) {
		return false
	}
	add := func(key string) {
		if s.skipped[key] {
			delete(s.skipped, key)
			s.added[key], more = true, true
		}
	}
	from := history{bases: s.bases}.furthest(true)
	for _, b := range s.bases {
		if b.intact && b.seq == from {
			add(bucketkeys.SnapshotFile(b.name, s.Shard))
		}
	}
	for _, i := range s.segments {
		if i.Last > from {
			add(i.Key)
		}
	}
	return more
}
