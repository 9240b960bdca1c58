package setup

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/servertest"
	"github.com/redoubtdb/redoubt/test/badobjects"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

// A quirk changes a request to the store, or answers it.
type quirk func(*http.Request) *http.Response

// wantStoreCheck checks s3://bucket/prod in memory. It must be refused with a text, or accepted if that is empty.
func wantStoreCheck(t *testing.T, r Request, refusal string, q quirk) {
	err := checkQuirkyStore(t, r, q)
	if refusal == "" {
		must(t, err)
	} else if !roster.IsRefusal(err) || !strings.Contains(err.Error(), refusal) {
		t.Errorf("got %v, want a refusal with %s", err, refusal)
	}
}

func checkQuirkyStore(t *testing.T, r Request, q quirk) (result error) {
	bubble.Test(t, func(t *testing.T) {
		network := fabric.New(1)
		defer network.Close()
		cfg := new(mems3.Server).Config(network.Host("server"), "")
		cfg.URL = "s3://bucket/prod"
		next := cfg.Transport
		cfg.Transport = badobjects.Func(func(r *http.Request) (*http.Response, error) {
			r = r.Clone(r.Context())
			if resp := q(r); resp != nil {
				return resp, nil
			}
			signed, _ := time.Parse("20060102T150405Z", r.Header.Get("X-Amz-Date"))
			if time.Since(signed) > 15*time.Minute { // mems3 verifies no signature
				return badobjects.Refuse(r, http.StatusForbidden, "RequestTimeTooSkewed"), nil
			}
			if r.URL.Query().Has("lifecycle") {
				return badobjects.Refuse(r, http.StatusForbidden, "AccessDenied"), nil
			}
			return next.RoundTrip(r)
		})
		bucket, err := founding.Open(t.Context(), cfg)
		must(t, err)
		defer bucket.Close()

		s := setup{request: r, log: servertest.Quiet}
		result = s.checkStore(t.Context(), bucket)
	})
	return result
}

func TestInitRefusesAStoreThatFailsOnlyTheWholeCheck(t *testing.T) {
	wantStoreCheck(t, Request{}, `"large-conditional-write"`, func(r *http.Request) *http.Response {
		if r.Method == http.MethodPost { // as Ceph 16 completes an upload in parts
			r.Header.Del("If-None-Match")
		}
		return nil
	})
}

func TestInitFailsIfACheckCannotRun(t *testing.T) {
	err := checkQuirkyStore(t, Request{}, func(r *http.Request) *http.Response {
		if r.URL.Query().Has("uploads") {
			return badobjects.Refuse(r, http.StatusForbidden, "AccessDenied")
		}
		return nil
	})
	if err == nil || !strings.Contains(err.Error(), `"large-write"`) {
		t.Errorf("on a store that forbids uploads in parts: %v", err)
	}
}

func TestInitAcceptsABucketThatForbidsDeletions(t *testing.T) {
	wantStoreCheck(t, Request{}, "", func(r *http.Request) *http.Response {
		if r.URL.Query().Has("delete") {
			return badobjects.Refuse(r, http.StatusForbidden, "AccessDenied")
		}
		return nil
	})
}

func TestInitRunsTheWholeCheckOnABucketThatForbidsDeletions(t *testing.T) {
	wantStoreCheck(t, Request{}, `"large-conditional-write"`, func(r *http.Request) *http.Response {
		if r.URL.Query().Has("delete") {
			return badobjects.Refuse(r, http.StatusForbidden, "AccessDenied")
		}
		if r.Method == http.MethodPost {
			r.Header.Del("If-None-Match")
		}
		return nil
	})
}

func TestInitRefusesALifecycleRuleThatDeletesTheLog(t *testing.T) {
	const refused = `lifecycle rule "tidy"`
	for prefix, refusal := range map[string]string{"": refused, "prod/": refused, "prod/shop/shards/": refused, "production/": ""} {
		rules := "<LifecycleConfiguration><Rule><ID>tidy</ID><Status>Enabled</Status><Filter><Prefix>" + prefix +
			"</Prefix></Filter><Expiration><Days>7</Days></Expiration></Rule></LifecycleConfiguration>"
		wantStoreCheck(t, Request{QuickStoreCheck: true}, refusal, func(r *http.Request) *http.Response {
			if !r.URL.Query().Has("lifecycle") {
				return nil
			}
			return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(rules)), Request: r}
		})
	}
}

func TestInitSaysThatTheBucketDoesNotExist(t *testing.T) {
	for rebuild, advice := range map[bool]string{false: "Create the bucket", true: "that of a mirror"} {
		bubble.Test(t, func(t *testing.T) {
			network := fabric.New(1)
			defer network.Close()
			cfg := new(mems3.Server).Config(network.Host("server"), "")
			cfg.Transport = badobjects.Func(func(r *http.Request) (*http.Response, error) {
				return badobjects.Refuse(r, http.StatusNotFound, "NoSuchBucket"), nil
			})
			bucket, err := founding.Open(t.Context(), cfg)
			must(t, err)
			defer bucket.Close()

			s := setup{request: Request{Rebuild: rebuild}}
			s.state.Shared.Store = "s3://bucket/prod"
			_, err = s.findOrigin(t.Context(), bucket)
			if !roster.IsRefusal(err) || !strings.Contains(err.Error(), "s3://bucket/prod does not exist") || !strings.Contains(err.Error(), advice) {
				t.Errorf("got %v, want a refusal with %q", err, advice)
			}
		})
	}
}
