package badobjects

import (
	"io"
	"net/http"
	"strings"
	"sync"
)

// Versions makes a bucket count the versions of each key, and refuse writes beyond a limit. Deletions free none.
type Versions struct {
	Next  http.RoundTripper
	Limit int

	mu     sync.Mutex
	counts map[string]int // by path
}

// RoundTrip implements http.RoundTripper.
func (v *Versions) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodPut && !r.URL.Query().Has("uploadId") && r.Header.Get("If-None-Match") == "" && !v.add(r.URL.Path) {
		return Refuse(r, http.StatusForbidden, "TooManyVersions"), nil
	}
	return v.Next.RoundTrip(r)
}

func (v *Versions) add(path string) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.counts == nil {
		v.counts = map[string]int{}
	}
	if v.counts[path] >= v.Limit {
		return false
	}
	v.counts[path]++
	return true
}

// Most returns the versions of the key that has the most.
func (v *Versions) Most() (most int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, n := range v.counts {
		most = max(most, n)
	}
	return most
}

// Expire drops all noncurrent versions, as a lifecycle rule does.
func (v *Versions) Expire() {
	v.mu.Lock()
	defer v.mu.Unlock()
	clear(v.counts)
}

// Refuse answers a request with an error of S3.
func Refuse(r *http.Request, status int, code string) *http.Response {
	if r.Body != nil {
		_, _ = io.Copy(io.Discard, r.Body) // a proxy's client may still be sending it
		_ = r.Body.Close()
	}
	return &http.Response{
		StatusCode: status, ProtoMajor: 1, ProtoMinor: 1, Request: r, ContentLength: -1,
		Header: http.Header{"Content-Type": {"application/xml"}, "X-Amz-Request-Id": {"1"}},
		Body:   io.NopCloser(strings.NewReader("<Error><Code>" + code + "</Code></Error>")),
	}
}

// Func is a function as an http.RoundTripper.
type Func func(*http.Request) (*http.Response, error)

// RoundTrip calls f.
func (f Func) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }
