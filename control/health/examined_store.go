package health

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/aws/smithy-go"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/conformance"
)

// ErrNoOwner is Store.Conditions where there is no object that a write could be tried on.
var ErrNoOwner = errors.New("no node has used this prefix yet")

// Store is a cluster's folder in object storage.
type Store struct {
	URL        string
	Err        error    // why it cannot be listed; if so, nothing else is known
	Server     string   // see s3segments.Store.Server
	Conditions error    // see s3segments.Shard.CheckConditions and conformance.Verify
	NoDelete   bool     // so the latter has not run
	Rules      []string // see s3segments.Store.HarmfulRules
	RulesErr   error
	SingleZone string // see s3segments.Store.SingleZone
	ZonesErr   error
	OnlyRules  bool // the rest was examined for the whole bucket
	// Latency is that of a small request.
	Latency time.Duration
}

// Slow reports whether checks that take dozens of requests would take minutes.
func (b Store) Slow() bool { return b.Latency >= condition.SlowBucketRequest }

func (b Store) check(s subject) {
	switch {
	case b.OnlyRules:
	case b.Err != nil:
		s.add(condition.BucketUnreachable, critical, "%s is unavailable: %v", b.URL, b.Err)
		return
	case b.Conditions == nil:
		s.pass("%s can be listed and read, and supports conditional writes", b.URL)
		if b.NoDelete {
			s.unchecked("concurrent writes and listings: these credentials cannot delete the objects of a test", "Run `redoubt store check` with credentials that can.")
		}
	case errors.Is(b.Conditions, s3segments.ErrNoConditions):
		s.advise(condition.BucketUnsafe, critical, b.Conditions.Error(), "Use an S3 service or version that supports If-None-Match on PUT.")
	case conformance.IsViolation(b.Conditions):
		s.advise(condition.BucketUnsafe, critical, b.Conditions.Error(), "Run `redoubt store check`, and move to a store that passes it.")
	case errors.Is(b.Conditions, context.DeadlineExceeded):
		s.pass("%s can be listed", b.URL)
		s.unchecked("conditional writes: the test has not finished in time", "Run `redoubt store check`.")
	case errors.Is(b.Conditions, ErrNoOwner):
		s.pass("%s can be listed", b.URL)
		s.unchecked("conditional writes: "+b.Conditions.Error(), "Start a node: it tests conditional writes before it serves clients.")
	default:
		s.advise(condition.BucketUnsafe, warning, fmt.Sprintf("a read or a conditional write failed: %v", b.Conditions), "If nodes use these credentials, grant them GetObject and PutObject.")
	}
	if b.Slow() {
		s.add(condition.BucketSlow, warning, "%s is slow: a small request takes %v", b.URL, b.Latency.Round(100*time.Millisecond))
	}
	if strings.HasPrefix(b.Server, "SeaweedFS") {
		s.advise(condition.BucketUnsafe, warning, "SeaweedFS does not fsync before it acknowledges an upload by default, so a power failure can lose acknowledged writes",
			"Use a store that syncs, or replicate SeaweedFS's volumes and filer database across zones. Its settings are not visible through S3, so this warning remains.")
	}
	const useZones = "Use zone-redundant storage: ZRS or GZRS on Azure, or a regional bucket on Google Cloud."
	if b.SingleZone != "" {
		s.advise(condition.BucketUnsafe, warning, fmt.Sprintf("the store keeps its objects in one zone (%s), whose loss can lose acknowledged writes", b.SingleZone), useZones)
	} else if b.ZonesErr != nil {
		s.unchecked(fmt.Sprintf("the store's redundancy: %v", b.ZonesErr), useZones)
	}
	b.checkRules(s)
}

func (b Store) checkRules(s subject) {
	if api, ok := errors.AsType[smithy.APIError](b.RulesErr); ok && api.ErrorCode() == "NotImplemented" {
		s.pass("the service answers that it does not implement lifecycle rules")
		return
	}
	before := s.count()
	if b.RulesErr != nil {
		s.unchecked(fmt.Sprintf("lifecycle rules: %v", b.RulesErr), "Make sure that no rule expires or archives objects under "+b.URL+".")
	}
	for _, rule := range b.Rules {
		s.reportHarmfulRule(rule)
	}
	s.passSince(before, "no lifecycle rule deletes or archives the data")
}
