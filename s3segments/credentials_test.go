package s3segments

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redoubtdb/redoubt/wal"
)

// containerCredentials has the SDK take its credentials from a service of the test,
// which answers as it is told, and from nowhere else.
func containerCredentials(t *testing.T) (answer *atomic.Pointer[said]) {
	t.Helper()
	answer = new(atomic.Pointer[said])
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		a := answer.Load()
		w.Header().Set("Content-Type", a.mime)
		w.WriteHeader(a.status)
		_, _ = io.WriteString(w, a.body) // the client's to miss
	}))
	t.Cleanup(s.Close)
	for name, value := range map[string]string{
		"AWS_CONTAINER_CREDENTIALS_FULL_URI": s.URL + "/role", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI": "",
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull,
		"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_SESSION_TOKEN": "", "AWS_PROFILE": "",
		"AWS_WEB_IDENTITY_TOKEN_FILE": "", "AWS_ROLE_ARN": "", "NO_PROXY": "*",
	} {
		t.Setenv(name, value)
	}
	return answer
}

// What the credentials' service answers says nothing of the segment that is read.
func TestNoCredentialsIsAnOutage(t *testing.T) {
	cfg := startS3(t)
	first := history(wal.Position{}, 1, 3, small)
	key := putSegment(t, openStore(t, cfg), wal.Position{}, 1, first)
	answer := containerCredentials(t)
	cfg.AccessKey, cfg.SecretKey, cfg.Attempts = "", "", 2
	for _, a := range []said{
		{status: 404, mime: "application/json", body: `{"code": "NoSuchKey", "message": "no role"}`},
		{status: 404, mime: "text/html", body: "<html>not here</html>"},
		{status: 403, mime: "application/json", body: `{"code": "AccessDenied", "message": "not you"}`},
		{status: 412, mime: "application/xml", body: "<Error><Code>PreconditionFailed</Code></Error>"},
	} {
		answer.Store(&a)
		s := openStore(t, cfg)
		_, headErr := s.Head(t.Context(), key)
		_, getErr := s.Get(t.Context(), key)
		putErr := s.Put(t.Context(), key, nil, PutOptions{IfNoneMatch: true})
		infos := []SegmentInfo{{Key: key, First: 1, Last: 3, Epoch: 1}}
		_, readErr := NewShard(s, 0).ReadSegments(t.Context(), infos, wal.Position{}, 3, func(*wal.Entry) error { return nil })
		for what, err := range map[string]error{"head": headErr, "get": getErr, "put": putErr, "read": readErr, "check": s.Check(t.Context())} {
			var none *CredentialsError
			var damaged *DamagedError
			if !errors.As(err, &none) || errors.As(err, &damaged) || errors.Is(err, ErrNotFound) || errors.Is(err, ErrExists) ||
				!strings.Contains(err.Error(), "(attempt 2): no credentials: ") {
				t.Errorf("%s after %d %s: %v", what, a.status, a.body, err)
			}
		}
		if o, away := s.Outage(); !away || !strings.HasPrefix(o.Reason(), "no credentials: ") {
			t.Errorf("outage after %d: %v, %+v", a.status, away, o)
		}
		answer.Store(&said{status: 200, mime: "application/json", body: `{"AccessKeyId": "key", "SecretAccessKey": "secret"}`})
		if _, err := s.Get(t.Context(), key); err != nil {
			t.Errorf("with credentials again: %v", err)
		}
	}
}

// Without any service to ask, nobody waits for one.
func TestNoCredentialsAnywhere(t *testing.T) {
	cfg := startS3(t)
	containerCredentials(t)
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", "")
	cfg.AccessKey, cfg.SecretKey = "", ""
	_, err := openStore(t, cfg).Get(t.Context(), "k")
	if err == nil || !strings.Contains(err.Error(), "(attempt 1): no credentials: ") || !strings.Contains(err.Error(), "set AWS_ACCESS_KEY_ID") {
		t.Errorf("got %v", err)
	}
}
