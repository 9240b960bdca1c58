package s3segments

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/wal"
)

// canned answers every request of a method with the same.
type canned struct {
	byMethod map[string]said
	requests int
}

type said struct {
	status int
	mime   string // "": no Content-Type
	body   string
	id     string // X-Amz-Request-Id
}

func (c *canned) RoundTrip(r *http.Request) (*http.Response, error) {
	c.requests++
	if r.Body != nil {
		_ = r.Body.Close()
	}
	a := c.byMethod[r.Method]
	h := http.Header{}
	if a.mime != "" {
		h.Set("Content-Type", a.mime)
	}
	if a.id != "" {
		h.Set("X-Amz-Request-Id", a.id)
	}
	if r.Method == http.MethodHead {
		a.body = ""
	}
	return &http.Response{
		Status: http.StatusText(a.status), StatusCode: a.status, ProtoMajor: 1, ProtoMinor: 1, Request: r,
		Header: h, Body: io.NopCloser(strings.NewReader(a.body)), ContentLength: int64(len(a.body)),
	}, nil
}

func xmlError(status int, code string) said {
	return said{status: status, mime: "application/xml", body: "<Error><Code>" + code + "</Code><Message>so it is</Message></Error>"}
}

// Only S3's own word on the object itself says that it is missing, there already or
// shorter, and only S3's own "200 OK" that it is stored.
func TestAnswersOfOthersAreOutages(t *testing.T) {
	t.Parallel()
	page := func(status int) said {
		return said{status: status, mime: "text/html", body: "<html><body>Sign in</body></html>"}
	}
	get := func(s *Store) error { _, err := s.Get(t.Context(), "k"); return err }
	part := func(s *Store) error { _, err := s.GetRange(t.Context(), "k", 5, 1); return err }
	head := func(s *Store) error { _, err := s.Head(t.Context(), "k"); return err }
	put := func(s *Store) error { return s.Put(t.Context(), "k", []byte("v"), PutOptions{IfNoneMatch: true}) }
	list := func(s *Store) error { return s.List(t.Context(), "", func(ObjectInfo) error { return nil }) }
	check := func(s *Store) error { return s.Check(t.Context()) }
	large := func(s *Store) error { return s.Put(t.Context(), "k", make([]byte, multipartFrom+1), PutOptions{}) }
	verdicts := []error{ErrNotFound, ErrExists, ErrDamaged, wal.ErrCorrupt, errNoUpload, errRange, errForeign}
	for _, tt := range []struct {
		name     string
		do       func(*Store) error
		byMethod map[string]said
		want     error // of verdicts; nil: none of them
		tries    int   // requests
	}{
		{"get: no such key", get, map[string]said{"GET": xmlError(404, "NoSuchKey")}, ErrNotFound, 1},
		{"get: no such bucket", get, map[string]said{"GET": xmlError(404, "NoSuchBucket")}, nil, 1},
		{"get: S3 without a body", get, map[string]said{"GET": {status: 404, id: "1"}}, ErrNotFound, 1},
		{"get: a proxy's 404", get, map[string]said{"GET": page(404)}, errForeign, 3},
		{"get: 404 and no more", get, map[string]said{"GET": {status: 404}}, errForeign, 3},
		{"get: a proxy's 403", get, map[string]said{"GET": page(403)}, errForeign, 3},
		{"get: S3's 403", get, map[string]said{"GET": xmlError(403, "AccessDenied")}, nil, 2}, // no retry, but one listing to find a witness
		{"get: a redirect to a page", get, map[string]said{"GET": page(302)}, errForeign, 3},
		{"get: a page instead of the object", get, map[string]said{"GET": page(200)}, errForeign, 3},
		{"range: a proxy's 416", part, map[string]said{"GET": page(416)}, errForeign, 3},
		{"head: no such key", head, map[string]said{"HEAD": {status: 404}, "GET": xmlError(404, "NoSuchKey")}, ErrNotFound, 2},
		{"head: no such bucket", head, map[string]said{"HEAD": {status: 404, id: "1"}, "GET": xmlError(404, "NoSuchBucket")}, nil, 2},
		{"head: a proxy's 404", head, map[string]said{"HEAD": page(404), "GET": page(404)}, errForeign, 6},
		{"head: a proxy's 200", head, map[string]said{"HEAD": page(200)}, errForeign, 3},
		{"put: there already", put, map[string]said{"PUT": xmlError(412, "PreconditionFailed")}, ErrExists, 1},
		{"put: a proxy's 412", put, map[string]said{"PUT": page(412)}, errForeign, 3},
		{"put: a page says OK", put, map[string]said{"PUT": page(200)}, errForeign, 3},
		{"put: in parts, a page says OK", large, map[string]said{"POST": page(200)}, errForeign, 3},
		{"put: in parts, a proxy's 404", large, map[string]said{"POST": page(404)}, errForeign, 3},
		{"list: a page instead of a listing", list, map[string]said{"GET": page(200)}, errForeign, 3},
		{"list: a proxy's 404", list, map[string]said{"GET": page(404)}, errForeign, 3},
		{"check: a proxy's 404", check, map[string]said{"HEAD": page(404), "GET": page(404)}, errForeign, 6},
		{"check: no such bucket", check, map[string]said{"HEAD": {status: 404}, "GET": xmlError(404, "NoSuchBucket")}, nil, 2},
	} {
		c := &canned{byMethod: tt.byMethod}
		s := openStore(t, Config{
			URL: "s3://bucket", Endpoint: "http://127.0.0.1:1", PathStyle: true, AccessKey: "key", SecretKey: "secret",
			Attempts: 3, Transport: c,
		})
		err := tt.do(s)
		if err == nil || c.requests != tt.tries {
			t.Errorf("%s: %v after %d requests, want %d", tt.name, err, c.requests, tt.tries)
		}
		for _, v := range verdicts {
			if errors.Is(err, v) != (v == tt.want) {
				t.Errorf("%s: %v; want %v", tt.name, err, tt.want)
			}
		}
	}
}

// The simulated clock advances only once the request waits in the transport, so the timeout cannot end an earlier step.
func TestErrorsSayThatTheStoreIsSilent(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := noServer()
		c.Attempts, c.Transport = 1, silent{}
		_, err := openStore(t, c).Folders(t.Context())
		if !errors.Is(err, errNoAnswer) || !strings.HasSuffix(err.Error(), "): cannot reach the object store: no response") {
			t.Error(err)
		}
	})
}

// silent is a transport that never responds.
type silent struct{}

func (silent) RoundTrip(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
}

// refusing is a transport whose connections are refused.
type refusing struct{}

func (refusing) RoundTrip(*http.Request) (*http.Response, error) {
	return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
}

func TestErrorsSayThatTheStoreIsUnreachable(t *testing.T) {
	t.Parallel()
	for url, at := range map[string]string{"s3://bucket/p": " at store.invalid:9000", onGoogle: "", onAzure: ""} {
		s := openStore(t, Config{URL: url, Endpoint: "http://store.invalid:9000", PathStyle: at != "", Anonymous: true, Attempts: 2, Transport: refusing{}})
		_, get := s.Get(t.Context(), "k")
		_, list := s.Folders(t.Context())
		want := "(attempt 2): cannot reach the object store" + at + ": dial tcp: connection refused"
		for _, err := range []error{get, list, s.Put(t.Context(), "k", nil, PutOptions{})} {
			if !errors.Is(err, syscall.ECONNREFUSED) || !strings.HasSuffix(err.Error(), want) {
				t.Errorf("%s: %v; want it to end with %q", url, err, want)
			}
		}
		if held := fmt.Errorf("%w: %w", errHeldBack, get); named(held).Error() != held.Error() {
			t.Errorf("%s: %q has become %q", url, held, named(held))
		}
	}
}
