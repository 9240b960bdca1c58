package s3segments

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
)

// acceptsUploads answers the requests of a multipart upload with success, and stores nothing.
type acceptsUploads struct{}

func (acceptsUploads) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body != nil {
		defer r.Body.Close()
	}
	body, ok := map[string]string{
		"CreateMultipartUpload":   "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>",
		"UploadPart":              "",
		"CompleteMultipartUpload": `<CompleteMultipartUploadResult><ETag>"e"</ETag></CompleteMultipartUploadResult>`,
	}[operation(r)]
	if !ok {
		return errorAnswer(r, status403)
	}
	return &http.Response{
		StatusCode: 200, ProtoMajor: 1, ProtoMinor: 1, Request: r, Header: http.Header{"Content-Type": {"application/xml"}, "Etag": {`"e"`}},
		Body: io.NopCloser(strings.NewReader(body)),
	}, nil
}

// slowToComplete takes its time to put parts together.
type slowToComplete struct {
	http.RoundTripper
	silent, blanks time.Duration // before the answer begins, and in it
	bodies         []string      // answers of their own, instead, in order
	asked          int
}

func (s *slowToComplete) RoundTrip(r *http.Request) (*http.Response, error) {
	if operation(r) != "CompleteMultipartUpload" {
		return s.RoundTripper.RoundTrip(r)
	}
	s.asked++
	if len(s.bodies) > 0 {
		body := s.bodies[0]
		s.bodies = s.bodies[1:]
		_ = r.Body.Close()
		return &http.Response{
			StatusCode: 200, ProtoMajor: 1, ProtoMinor: 1, Request: r, Header: http.Header{"Content-Type": {"application/xml"}},
			Body: io.NopCloser(strings.NewReader(body)),
		}, nil
	}
	resp, err := s.RoundTripper.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if !s.wait(r, s.silent) {
		return nil, r.Context().Err()
	}
	resp.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(&blanks{s, r, 3}, resp.Body), resp.Body}
	return resp, nil
}

func (s *slowToComplete) wait(r *http.Request, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-r.Context().Done():
		return false
	}
}

// blanks are what S3 sends while it works.
type blanks struct {
	s    *slowToComplete
	r    *http.Request
	left int
}

func (b *blanks) Read(p []byte) (int, error) {
	if b.left == 0 {
		return 0, io.EOF
	}
	b.left--
	if !b.s.wait(b.r, b.s.blanks) {
		return 0, b.r.Context().Err()
	}
	return copy(p, " "), nil
}

// AWS names minutes for large objects. Whoever gave up after Config.AttemptTimeout
// would never store them.
func TestCompletionMayTakeLong(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cfg := noServer()
		cfg.AttemptTimeout, cfg.Attempts = time.Second, 2
		slow := &slowToComplete{RoundTripper: acceptsUploads{}, silent: 2 * cfg.AttemptTimeout}
		cfg.Transport = slow
		body := bytes.Repeat([]byte("z"), multipartFrom+1)
		if err := openStore(t, cfg).Put(t.Context(), "k", body, PutOptions{IfNoneMatch: true}); err != nil || slow.asked != 1 {
			t.Errorf("%v after %d requests", err, slow.asked)
		}
	})
}

// However long it takes, blanks are a sign that it goes on.
func TestCompletionGoesOnWithItsSigns(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cfg := noServer()
		cfg.AttemptTimeout, cfg.Attempts = time.Second, 1
		cfg.Transport = &slowToComplete{RoundTripper: acceptsUploads{}, blanks: cfg.AttemptTimeout}
		s := openStore(t, cfg)
		if err := s.putParts(t.Context(), "k", strings.NewReader("z"), 1, PutOptions{}); err != nil {
			t.Error(err)
		}
	})
}

func TestCompletionFailsAfter200(t *testing.T) {
	t.Parallel()
	cfg := startS3(t)
	body := bytes.Repeat([]byte("z"), multipartFrom+1)
	slow := &slowToComplete{RoundTripper: &http.Transport{}, bodies: []string{
		"  \n<Error><Code>InternalError</Code><Message>We encountered an internal error. Please try again.</Message></Error>", "",
	}}
	cfg.Transport = slow
	s := openStore(t, cfg)
	if err := s.Put(t.Context(), "k", body, PutOptions{IfNoneMatch: true}); err != nil || slow.asked != 3 {
		t.Errorf("%v after %d requests", err, slow.asked)
	}
	if got, err := s.Get(t.Context(), "k"); err != nil || !bytes.Equal(got, body) {
		t.Errorf("read back %d bytes, %v", len(got), err)
	}
}

// After a conflict the upload is void: to complete it again fails for ever.
func TestConflictBeginsANewUpload(t *testing.T) {
	t.Parallel()
	s, f := newFaulty(t, startS3(t))
	f.on("CompleteMultipartUpload", status409)
	body := bytes.Repeat([]byte("z"), multipartFrom+1)
	if err := s.Put(t.Context(), "k", body, PutOptions{IfNoneMatch: true}); err != nil {
		t.Fatal(err)
	}
	if begun, given := f.count("CreateMultipartUpload"), f.count("AbortMultipartUpload"); begun != 2 || given != 1 {
		t.Errorf("%d uploads begun and %d given up, want 2 and 1", begun, given)
	}
	f.all("CompleteMultipartUpload", status409)
	if err := s.Put(t.Context(), "l", body, PutOptions{IfNoneMatch: true}); !errors.Is(err, errConflict) || f.count("CreateMultipartUpload") != 2+uploadTries {
		t.Errorf("always in conflict: %v after %d uploads", err, f.count("CreateMultipartUpload")-2)
	}
}
