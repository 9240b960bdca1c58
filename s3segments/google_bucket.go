package s3segments

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// googleBucket is the API's description of a bucket. Reading it needs the permission storage.buckets.get.
type googleBucket struct {
	Kind, LocationType string
	Lifecycle          struct{ Rule []googleRule }
}

type googleRule struct {
	Action    struct{ Type string }
	Condition struct {
		IsLive                                       *bool
		NumNewerVersions                             int
		DaysSinceNoncurrentTime, DaysSinceCustomTime *int
		NoncurrentTimeBefore, CustomTimeBefore       string
		MatchesPrefix, MatchesSuffix                 []string
	}
}

// check lists, because the roles for objects may not read the bucket's description.
func (b *googleBackend) check(ctx context.Context) error {
	_, err := b.list(ctx, listQuery{limit: 1})
	return err
}

func (b *googleBackend) describe(ctx context.Context) (doc googleBucket, _ error) {
	_, body, err := b.call(ctx, restRequest{method: http.MethodGet, url: b.bucket})
	if err != nil {
		return doc, err
	}
	err = json.Unmarshal(body, &doc)
	return doc, must("the bucket's description", err == nil && doc.Kind == "storage#bucket")
}

func (b *googleBackend) singleZone(ctx context.Context) (string, error) {
	doc, err := b.describe(ctx)
	if strings.EqualFold(doc.LocationType, "zone") {
		return "a zonal bucket", err
	}
	return "", err
}

// harmfulRules numbers the rules, which have no names.
func (b *googleBackend) harmfulRules(ctx context.Context, folders []string) (names []string, _ error) {
	doc, err := b.describe(ctx)
	for i, rule := range doc.Lifecycle.Rule {
		if rule.harms(folders) {
			names = append(names, fmt.Sprintf("number %d", i+1))
		}
	}
	return names, err
}

// harms reports whether a rule may delete current objects in a folder. Every storage class can be read at once, and
// Redoubt's objects have no custom time.
func (r googleRule) harms(folders []string) bool {
	c := r.Condition
	noncurrent := c.IsLive != nil && !*c.IsLive || c.NumNewerVersions > 0 || c.DaysSinceNoncurrentTime != nil || c.NoncurrentTimeBefore != ""
	if r.Action.Type != "Delete" || noncurrent || c.DaysSinceCustomTime != nil || c.CustomTimeBefore != "" {
		return false
	}
	return (len(c.MatchesPrefix) == 0 || slices.ContainsFunc(c.MatchesPrefix, func(prefix string) bool { return reachesInto(prefix, folders) })) &&
		(len(c.MatchesSuffix) == 0 || slices.ContainsFunc(c.MatchesSuffix, mayEndKey))
}

// mayEndKey is false for the extension of a file that neither a log nor a snapshot has.
func mayEndKey(suffix string) bool {
	dot := strings.LastIndexByte(suffix, '.')
	return dot < 0 || slices.Contains([]string{".seg", ".entry", ".rdb", ".json", lateSuffix}, suffix[dot:])
}
