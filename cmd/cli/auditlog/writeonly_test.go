package auditlog

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
)

// Writers of audit events may only create objects. That must suffice when S3 stores an object
// but its answer is lost.
func TestAuditNeedsNoReadPermission(t *testing.T) {
	var mu sync.Mutex
	var methods []string
	s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		mu.Lock()
		defer mu.Unlock()
		methods = append(methods, r.Method)
		status, code := http.StatusPreconditionFailed, "PreconditionFailed"
		switch {
		case r.Method != http.MethodPut:
			status, code = http.StatusForbidden, "AccessDenied"
		case len(methods) == 1:
			status, code = http.StatusInternalServerError, "InternalError"
		}
		w.Header().Set("Content-Type", "application/xml")
		w.WriteHeader(status)
		fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%[1]s</Message></Error>", code)
	}))
	defer s3.Close()
	o := Options{Store: "s3://audit/events"}
	to, err := o.bucket(t.Context(), connect.Options{Endpoint: s3.URL, PathStyle: true, Region: "us-east-1", AccessKey: "a", SecretKey: "s"}, "test")
	if err != nil {
		t.Fatal(err)
	}
	err = to.Write(t.Context(), []byte("{}\n"))
	mu.Lock()
	defer mu.Unlock()
	if err != nil || !slices.Equal(methods, []string{http.MethodPut, http.MethodPut}) {
		t.Errorf("%v, after the requests %v", err, methods)
	}
}
