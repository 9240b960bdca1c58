// Package badobjects makes single objects of an S3 service fail in the ways that real stores do.
package badobjects

import (
	"io"
	"net/http"
	"strings"
	"sync"
	"testing/iotest"
)

// Fault is how the reads of an object fail.
type Fault string

// Only Denied also affects an object's metadata.
const (
	Unavailable Fault = "503"      // MinIO, for a flipped bit
	CutBody     Fault = "cut body" // MinIO, for one that it finds after the response has begun
	Archived    Fault = "archived" // AWS, for Glacier
	Denied      Fault = "denied"
)

// All are the faults.
var All = []Fault{Unavailable, CutBody, Archived, Denied}

// Transport passes requests to Next. An upload replaces an object, which ends its fault.
type Transport struct {
	Next   http.RoundTripper
	faults sync.Map
}

// Break gives a fault to the objects whose keys end with suffix.
func (t *Transport) Break(suffix string, f Fault) { t.faults.Store(suffix, f) }

// Heal ends all faults.
func (t *Transport) Heal() { t.faults.Clear() }

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.Next.RoundTrip(r)
	if err != nil || resp.StatusCode/100 != 2 || r.URL.Query().Has("list-type") {
		return resp, err
	}
	for suffix, f := range t.faults.Range {
		switch {
		case !strings.HasSuffix(r.URL.Path, suffix.(string)):
		case r.Method == http.MethodPut:
			t.faults.Delete(suffix)
		case r.Method == http.MethodGet, r.Method == http.MethodHead && f == Denied:
			return f.(Fault).apply(resp)
		}
	}
	return resp, nil
}

func (f Fault) apply(resp *http.Response) (*http.Response, error) {
	defer resp.Body.Close() // only read from
	status, code := http.StatusForbidden, "AccessDenied"
	switch f {
	case Unavailable:
		status, code = http.StatusServiceUnavailable, "SlowDownRead"
	case Archived:
		code = "InvalidObjectState"
	case CutBody:
		b, err := io.ReadAll(resp.Body)
		if err != nil {
			return nil, err
		}
		resp.Body = io.NopCloser(io.MultiReader(strings.NewReader(string(b[:len(b)/2])), iotest.ErrReader(io.ErrUnexpectedEOF)))
		return resp, nil
	}
	return &http.Response{
		StatusCode: status, Request: resp.Request, Header: http.Header{"Content-Type": {"application/xml"}},
		Body: io.NopCloser(strings.NewReader("<Error><Code>" + code + "</Code><Message>injected</Message></Error>")),
	}, nil
}
