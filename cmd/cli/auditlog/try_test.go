package auditlog

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
)

func TestProbeLeavesNothing(t *testing.T) {
	for code, status := range map[string]int{"AccessDenied": http.StatusForbidden, "NoSuchBucket": http.StatusNotFound} {
		s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPut {
				t.Errorf("it writes %s", r.URL)
			}
			w.WriteHeader(status)
			fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
		}))
		t.Cleanup(s3.Close)
		dir := t.TempDir()
		o := Options{Store: "s3://audit/events", File: filepath.Join(dir, "audit.log")}
		conn := connect.Options{Endpoint: s3.URL, PathStyle: true, Region: "us-east-1", AccessKey: "a", SecretKey: "s"}
		err := o.Probe(t.Context(), conn)
		if left, _ := os.ReadDir(dir); (err == nil) != (code == "AccessDenied") || len(left) > 0 {
			t.Errorf("%s: %v, and it leaves %v", code, err, left)
		}
		if o.File = filepath.Join(dir, "missing", "audit.log"); o.Probe(t.Context(), conn) == nil {
			t.Error("a missing directory passes")
		}
	}
}
