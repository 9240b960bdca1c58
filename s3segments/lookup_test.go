package s3segments

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/net/lookup"
	"github.com/redoubtdb/redoubt/test/nameserver"
)

func TestLookupMayOutlastTheDialTimeout(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	names := lookup.NewResolver(nameserver.Slow(t, dialTimeout+dialTimeout/10))
	rt := transport(Config{URL: "s3://bucket"}, names).(*http.Transport)
	defer rt.CloseIdleConnections()
	rt.Proxy = nil

	response, err := (&http.Client{Transport: rt}).Get(strings.Replace(server.URL, "127.0.0.1", "bucket.test", 1))
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
}
