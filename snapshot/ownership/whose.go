package ownership

import (
	"context"
	"strings"
	"time"
)

// Whose says for people who uses the shard's folder, as far as it can be told: whom
// it belongs to, and when the log there last grew.
func (s Shard) Whose(ctx context.Context) string {
	var facts []string
	if owner, err := s.Objects.Owner(ctx); err == nil && owner != nil {
		facts = append(facts, "it belongs to "+owner.String())
	}
	var newest time.Time
	if infos, err := s.Objects.List(ctx); err == nil {
		for _, i := range infos {
			if i.LastModified.After(newest) {
				newest = i.LastModified
			}
		}
	}
	if !newest.IsZero() {
		facts = append(facts, "its log last grew at "+newest.UTC().Format(time.RFC3339))
	}
	if len(facts) == 0 {
		return "its owner is unknown"
	}
	return strings.Join(facts, ", and ")
}
