package s3segments

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
)

// Clock lists one object and returns the service's time, cut to the second; zero if it does not
// tell. The time comes with a refusal too, whose cause it may be.
func (s *Store) Clock(ctx context.Context) (now time.Time, err error) {
	err = s.do(ctx, "ListObjectsV2", s.URL(""), 0, s.readClock(&now))
	return now, err
}

// ProbeClock is Clock with a single attempt, which neither begins nor ends an Outage.
func (s *Store) ProbeClock(ctx context.Context) (now time.Time) {
	_, _ = s.retry(ctx, request{op: "ListObjectsV2", what: s.URL(""), attempts: 1, probe: true, try: s.readClock(&now)})
	return now
}

func (s *Store) readClock(now *time.Time) attemptFunc {
	return func(ctx context.Context, _ *attempt) error {
		p, err := s.backend.list(ctx, listQuery{prefix: s.prefix, limit: 1})
		if refused := response(err); refused != nil {
			p.header = refused.Header
		}
		*now, _ = smithyhttp.ParseTime(p.header.Get("Date"))
		return err
	}
}

// Server lists one object and returns the Server header of the response, such as "AmazonS3".
// A proxy in between may have replaced or removed it.
func (s *Store) Server(ctx context.Context) (name string, err error) {
	err = s.do(ctx, "ListObjectsV2", s.URL(""), 0, func(ctx context.Context, _ *attempt) error {
		p, err := s.backend.list(ctx, listQuery{prefix: s.prefix, limit: 1})
		name = p.header.Get("Server")
		return err
	})
	return name, err
}

// HarmfulRules names the bucket's lifecycle rules that delete the cluster's log or snapshots, or
// move them to where they cannot be read. It asks once: nodes need no right to, and many
// services have no such rules, so a refusal is no outage.
func (s *Store) HarmfulRules(ctx context.Context) (names []string, err error) {
	return s.harmfulRules(ctx, s.prefix+bucketkeys.Shards, s.prefix+bucketkeys.Snapshots)
}

// HarmfulRulesBelow is HarmfulRules for an installation's folder, below which any name can become a cluster's.
func (s *Store) HarmfulRulesBelow(ctx context.Context) (names []string, err error) {
	return s.harmfulRules(ctx, s.prefix)
}

func (s *Store) harmfulRules(ctx context.Context, folders ...string) (names []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	names, err = s.backend.harmfulRules(ctx, folders)
	return names, brief(err)
}

// SingleZone names the setting by which the service keeps the bucket in one zone, or returns "". S3's API shows none.
// It asks once, as HarmfulRules does.
func (s *Store) SingleZone(ctx context.Context) (setting string, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	setting, err = s.backend.singleZone(ctx)
	return setting, brief(err)
}

// brief returns only what the service has answered, if anything.
func brief(err error) error {
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		return api
	}
	return err
}

// reachesInto reports whether a key in one of the folders can begin with prefix.
func reachesInto(prefix string, folders []string) bool {
	return slices.ContainsFunc(folders, func(folder string) bool {
		return strings.HasPrefix(folder, prefix) || strings.HasPrefix(prefix, folder)
	})
}
