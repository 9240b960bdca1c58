package s3segments

// WithPrefetch returns the same shard with another bound on the bytes of segments that a Read holds. One segment
// is always held, whatever its size.
func (s *Shard) WithPrefetch(bytes int64) *Shard {
	return &Shard{store: s.store, n: s.n, prefetch: max(bytes, 1)}
}
