package doctor

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/damage"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
)

// `make stores` checks the same against the real servers.
func TestStoreThatDoesNotSync(t *testing.T) {
	for header, want := range map[string]bool{"SeaweedFS 30GB 4.18": true, "MinIO": false, "AmazonS3": false, "": false} {
		emptyBucket := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Server", header)
			io.WriteString(w, "<ListBucketResult><Name>bucket</Name><KeyCount>0</KeyCount><IsTruncated>false</IsTruncated></ListBucketResult>")
		}))
		t.Cleanup(emptyBucket.Close)
		store, err := s3segments.OpenStore(t.Context(), s3segments.Config{
			URL: "s3://bucket", Cluster: "shop", Endpoint: emptyBucket.URL, PathStyle: true, AccessKey: "key", SecretKey: "secret",
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(store.Close)
		e := newExamination(Target{Cluster: admin.Open(clusterlog.Open(nil, store, nil, "shop", nil))}, Options{})
		e.examineStore(t.Context())
		report := reportOf(health.Explain(health.Facts{Examination: e.shared}))
		warned := slices.ContainsFunc(report, func(f Finding) bool { return f.Level == Warning && strings.Contains(f.Text, "fsync") })
		if warned != want || report.Count(Problem) > 0 {
			t.Errorf("Server: %q: want warning %v, got %q", header, want, report)
		}
	}
}

func TestOnlyScrubbedDamageIsHistory(t *testing.T) {
	s := scrub.Status{Damage: []damage.Finding{{First: 2, Last: 319}}}
	for object, want := range map[string]bool{"s3://b/0002-0319-7.seg": true, "s3://b/0320-0321-7.seg": false, "s3://b/segments/": false} {
		if onlyHistory(s, object) != want {
			t.Errorf("%s: want %t", object, want)
		}
	}
}
