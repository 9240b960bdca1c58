package doctor

import (
	"errors"
	"fmt"
	"strings"

	"github.com/aws/smithy-go"

	"github.com/redoubtdb/redoubt/internal/telemetry/condition"
	"github.com/redoubtdb/redoubt/s3segments"
)

// ErrNoOwner is Store.Conditions where there is no object that a write could be tried on.
var ErrNoOwner = errors.New("no node has used this prefix yet")

// Store is a cluster's folder in object storage.
type Store struct {
	URL        string
	Err        error    // why it cannot be listed; if so, nothing else is known
	Server     string   // see s3segments.Store.Server
	Conditions error    // see s3segments.Shard.CheckConditions
	Rules      []string // see s3segments.Store.HarmfulRules
	RulesErr   error
}

// Judge adds the findings on object storage.
func (s Store) Judge(r *Report) {
	switch {
	case s.Err != nil:
		r.flag(condition.BucketUnreachable, Problem, AreaStore, fmt.Sprintf("%s is unavailable: %v", s.URL, s.Err),
			"Check --store, --store-endpoint, the credentials and the bucket policy. Do not restart nodes: they load their data from object storage.")
		return
	case s.Conditions == nil:
		r.ok(AreaStore, "%s can be listed and read, and supports conditional writes", s.URL)
	case errors.Is(s.Conditions, s3segments.ErrNoConditions):
		r.Add(Problem, AreaStore, s.Conditions.Error(), "Use an S3 service or version that supports If-None-Match on PUT.")
	case errors.Is(s.Conditions, ErrNoOwner):
		r.ok(AreaStore, "%s can be listed", s.URL)
		r.Add(Unchecked, AreaStore, "conditional writes: "+s.Conditions.Error(), "Start a node: it tests conditional writes before it serves clients.")
	default:
		r.Add(Warning, AreaStore, fmt.Sprintf("a read or a conditional write failed: %v", s.Conditions), "If nodes use these credentials, grant them GetObject and PutObject.")
	}
	if strings.HasPrefix(s.Server, "SeaweedFS") {
		r.Add(Warning, AreaStore, "SeaweedFS does not fsync before it acknowledges an upload by default, so a power failure can lose acknowledged writes",
			"Use a store that syncs, or replicate SeaweedFS's volumes and filer database across zones. Its settings are not visible through S3, so this warning remains.")
	}
	s.checkRules(r)
}

func (s Store) checkRules(r *Report) {
	if api, ok := errors.AsType[smithy.APIError](s.RulesErr); ok && api.ErrorCode() == "NotImplemented" {
		r.ok(AreaStore, "the service answers that it does not implement lifecycle rules")
		return
	}
	before := len(*r)
	if s.RulesErr != nil {
		r.Add(Unchecked, AreaStore, fmt.Sprintf("lifecycle rules: %v", s.RulesErr), "Make sure that no rule expires or archives objects under "+s.URL+".")
	}
	for _, rule := range s.Rules {
		r.Add(Problem, AreaStore, fmt.Sprintf("the lifecycle rule %q deletes or archives the log or snapshots", rule), "Remove the rule, or limit it to another prefix. Redoubt deletes objects that it no longer needs.")
	}
	r.okSince(before, AreaStore, "no lifecycle rule deletes or archives the data")
}
