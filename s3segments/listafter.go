package s3segments

import (
	"context"
	"fmt"
	"strings"
)

// ListAfter is List for the keys that come after one, which need not exist. With ""
// it is all of them.
func (s *Store) ListAfter(ctx context.Context, prefix, after string, fn func(ObjectInfo) error) error {
	return s.listAfter(ctx, prefix, after, 0, fn)
}

// listAfter is ListAfter with so many keys on the first page; 0: as many as on the others.
func (s *Store) listAfter(ctx context.Context, prefix, after string, firstPage int32, fn func(ObjectInfo) error) error {
	q := listQuery{prefix: s.prefix + prefix, limit: firstPage}
	if after != "" {
		q.after = s.prefix + after
	}
	for ; ; q.limit = 0 {
		var p page
		err := s.do(ctx, "ListObjectsV2", prefix, 0, func(ctx context.Context, _ *attempt) (err error) {
			p, err = s.backend.list(ctx, q)
			return err
		})
		if err != nil {
			return err
		}
		for _, o := range p.objects {
			o.Key = strings.TrimPrefix(o.Key, s.prefix)
			if err := fn(o); err != nil {
				return err
			}
		}
		if !p.more {
			return nil
		}
		if q.token = p.next; q.token == "" {
			return fmt.Errorf("ListObjectsV2 %s: %w: a truncated page has no continuation token", prefix, errBody)
		}
	}
}
