package doctor

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/badobjects"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

func TestQuickCheckRunsIfItCanCleanUp(t *testing.T) {
	for mayDelete, want := range map[bool]Level{true: Problem, false: Unchecked} {
		bubble.Test(t, func(t *testing.T) {
			network := fabric.New(1)
			defer network.Close()
			cfg := new(mems3.Server).Config(network.Host("client"), "shop")
			next := cfg.Transport
			cfg.Transport = badobjects.Func(func(r *http.Request) (*http.Response, error) {
				if strings.Contains(r.URL.Path, "/race/") {
					r.Header.Del("If-None-Match")
				} else if !mayDelete && r.URL.Query().Has("delete") {
					return badobjects.Refuse(r, http.StatusForbidden, "AccessDenied"), nil
				}
				return next.RoundTrip(r)
			})
			store, err := s3segments.OpenStore(t.Context(), cfg)
			if err != nil {
				t.Fatal(err)
			}
			shard := s3segments.NewShard(store, 0)
			if err := shard.PutOwner(t.Context(), shard.NewOwner("id", 1)); err != nil {
				t.Fatal(err)
			}
			e := newExamination(Target{Cluster: admin.Open(clusterlog.Open(nil, store, nil, "shop", nil))}, Options{})
			e.examineStore(t.Context())
			report := reportOf(health.Explain(health.Facts{Examination: e.shared}))
			left, _ := store.Folders(t.Context())
			if len(left) != 1 || !slices.ContainsFunc(report, func(f Finding) bool { return f.Level == want && strings.Contains(f.Text, "concurrent") }) {
				t.Errorf("want %s, got %q and the folders %q", want, report, left)
			}
		})
	}
}

func TestQuickCheckOfASlowBucket(t *testing.T) {
	const latency = 2 * time.Second
	bubble.Test(t, func(t *testing.T) {
		network := fabric.New(1)
		defer network.Close()
		cfg := new(mems3.Server).Config(network.Host("client"), "shop")
		next := cfg.Transport
		cfg.Transport = badobjects.Func(func(r *http.Request) (*http.Response, error) {
			time.Sleep(latency)
			return next.RoundTrip(r)
		})
		store, err := s3segments.OpenStore(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		shard := s3segments.NewShard(store, 0)
		if err := shard.PutOwner(t.Context(), shard.NewOwner("id", 1)); err != nil {
			t.Fatal(err)
		}

		began := time.Now()
		e := newExamination(Target{Cluster: admin.Open(clusterlog.Open(nil, store, nil, "shop", nil))}, Options{Quick: true})
		e.examineStore(t.Context())
		e.examineData(t.Context(), 0, etcdfence.State{Initialized: true}, nil)
		took := time.Since(began)

		report := reportOf(health.Explain(health.Facts{Examination: e.shared}))
		slow := slices.ContainsFunc(report, func(f Finding) bool { return f.Code == condition.BucketSlow && strings.Contains(f.Text, "2s") })
		if took > 6*latency || !slow || report.Count(Problem) != 0 || report.Count(Warning) != 1 || report.Count(Unchecked) < 2 {
			t.Errorf("after %v: %q", took, report)
		}
	})
}
