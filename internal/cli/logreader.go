package cli

import "github.com/redoubtdb/redoubt/internal/storage/logread"

// reader is the shard's log, with its entries as they are stored.
func (s *session) reader() *logread.Log {
	return &logread.Log{Segments: s.segments(), Head: s.fence(), Logger: s.log}
}
