package conformance

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/test/badobjects"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

// A defect changes a request, or answers it.
type defect func(r *http.Request, store http.RoundTripper) *http.Response

func withStore(t *testing.T, d defect, test func(*testing.T, *s3segments.Store)) {
	bubble.Test(t, func(t *testing.T) {
		network := fabric.New(1)
		defer network.Close()
		cfg := new(mems3.Server).Config(network.Host("client"), "shop")
		next := cfg.Transport
		cfg.Transport = badobjects.Func(func(r *http.Request) (*http.Response, error) {
			r = r.Clone(r.Context())
			if resp := d(r, next); resp != nil {
				return resp, nil
			}
			return next.RoundTrip(r)
		})
		s, err := s3segments.OpenStore(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		test(t, s)
	})
}

func ignores(method, header string) defect {
	return func(r *http.Request, _ http.RoundTripper) *http.Response {
		if r.Method == method {
			r.Header.Del(header)
		}
		return nil
	}
}

func refuses(method string, status int, code string) defect {
	return func(r *http.Request, _ http.RoundTripper) *http.Response {
		if r.Method == method {
			return badobjects.Refuse(r, status, code)
		}
		return nil
	}
}

// replaces changes a parameter where a request has it.
func replaces(name, value string) defect {
	return func(r *http.Request, _ http.RoundTripper) *http.Response {
		if q := r.URL.Query(); q.Has(name) {
			q.Set(name, value)
			r.URL.RawQuery = q.Encode()
		}
		return nil
	}
}

func head(r *http.Request, store http.RoundTripper) *http.Response {
	resp, _ := store.RoundTrip((&http.Request{Method: http.MethodHead, URL: &url.URL{Path: r.URL.Path}}).WithContext(r.Context()))
	return resp
}

func testsThenWrites(r *http.Request, store http.RoundTripper) *http.Response {
	if r.Header.Get("If-None-Match") != "" && head(r, store).StatusCode == http.StatusNotFound {
		time.Sleep(time.Second)
		r.Header.Del("If-None-Match")
	}
	return nil
}

// drops acknowledges requests to what exists, and does nothing.
func drops(method string) defect {
	return func(r *http.Request, store http.RoundTripper) *http.Response {
		if resp := head(r, store); r.Method == method && resp.StatusCode == http.StatusOK {
			return resp
		}
		return nil
	}
}

func wrongDate(r *http.Request, store http.RoundTripper) *http.Response {
	resp, _ := store.RoundTrip(r)
	resp.Header.Set("Date", time.Now().Add(time.Minute).UTC().Format(http.TimeFormat))
	return resp
}

func TestEachDefectIsFound(t *testing.T) {
	for name, d := range map[string]defect{
		"read of a range":           ignores(http.MethodGet, "Range"),
		"read of metadata":          ignores(http.MethodPut, "X-Amz-Meta-Prev-Chain"),
		"conditional-write ignored": ignores(http.MethodPut, "If-None-Match"),
		"conditional-write unknown": refuses(http.MethodPut, http.StatusNotImplemented, "NotImplemented"),
		"race":                      testsThenWrites,
		"list":                      replaces("start-after", ""),
		"overwrite":                 drops(http.MethodPut),
		"delete":                    drops(http.MethodPost),
		"late-delete":               ignores("", ""), // mems3 verifies no signature
		"clock":                     wrongDate,
		"large-write":               ignores(http.MethodPost, "X-Amz-Meta-Position"),
		"large-conditional-write":   ignores(http.MethodPost, "If-None-Match"),
		"large-race":                testsThenWrites,
		"pages":                     replaces("continuation-token", "z"),
	} {
		withStore(t, d, func(t *testing.T, s *s3segments.Store) {
			i := slices.IndexFunc(All, func(c Check) bool { return c.Name == strings.Fields(name)[0] })
			if err := All[i].run(t.Context(), s); !IsViolation(err) {
				t.Errorf("%s: %v", name, err)
			}
			if i >= len(Quick) {
				return
			}
			err := Verify(t.Context(), s)
			if left, _ := list(t.Context(), s, bucketkeys.Checks, ""); !IsViolation(err) || len(left) > 0 {
				t.Errorf("%s: the quick check says %v, and leaves %q", name, err, left)
			}
		})
	}
}

func TestFailuresAreNoViolations(t *testing.T) {
	for _, d := range []defect{refuses(http.MethodPut, http.StatusForbidden, "AccessDenied"), refuses(http.MethodGet, http.StatusServiceUnavailable, "SlowDown")} {
		withStore(t, d, func(t *testing.T, s *s3segments.Store) {
			if err := Verify(t.Context(), s); err == nil || IsViolation(err) || errors.Is(err, ErrNoDelete) {
				t.Errorf("got %v", err)
			}
		})
	}
	withStore(t, refuses(http.MethodPost, http.StatusForbidden, "AccessDenied"), func(t *testing.T, s *s3segments.Store) {
		err := Verify(t.Context(), s)
		left, _ := list(t.Context(), s, "", "")
		if !errors.Is(err, ErrNoDelete) || CanCleanUp(t.Context(), s) || len(slices.DeleteFunc(left, bucketkeys.OfCluster)) > 0 {
			t.Errorf("without deletions: %v, %q", err, left)
		}
	})
}
