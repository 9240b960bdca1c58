package s3segments

import (
	"context"
	"fmt"
)

// The user metadata that has a segment's Stamps.
const (
	stampsName   = "stamps"
	stampsLayout = "first %d last %d earliest %d latest %d"
)

// Stamps are the times of a segment's entries, in Unix milliseconds. Where a clock stepped back, the first entry need
// not be the earliest.
type Stamps struct {
	First, Last      int64
	Earliest, Latest int64
}

// with returns the stamps after one more entry; nil are those of none.
func (s *Stamps) with(ms int64) *Stamps {
	if s == nil {
		return &Stamps{ms, ms, ms, ms}
	}
	s.Last, s.Earliest, s.Latest = ms, min(s.Earliest, ms), max(s.Latest, ms)
	return s
}

// addTo notes the stamps in an object's metadata.
func (s *Stamps) addTo(metadata map[string]string) map[string]string {
	if s != nil {
		metadata[stampsName] = fmt.Sprintf(stampsLayout, s.First, s.Last, s.Earliest, s.Latest)
	}
	return metadata
}

// Stamps asks for a segment's stamps without fetching it. They are not known of one that an earlier version has
// sealed, or that was copied without its metadata. Error: ErrNotFound.
func (s *Shard) Stamps(ctx context.Context, info SegmentInfo) (st Stamps, known bool, err error) {
	o, err := s.store.Head(ctx, info.Key)
	if err != nil {
		return st, false, err
	}
	_, err = fmt.Sscanf(o.Metadata[stampsName], stampsLayout, &st.First, &st.Last, &st.Earliest, &st.Latest)
	return st, err == nil, nil
}
