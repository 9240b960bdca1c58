package main

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// A bucket is how far away an S3 server seems to be.
type bucket struct {
	name    string
	latency time.Duration // of every request
	perMB   time.Duration // of a request's body. Concurrent uploads do not share a limit, as on S3.
}

var (
	localBucket   = bucket{name: "local"}
	distantBucket = bucket{name: "distant", latency: 25 * time.Millisecond, perMB: time.Second / 80}
)

// duration is how long a request takes at least.
func (b bucket) duration(bodyBytes int64) time.Duration {
	return b.latency + b.perMB*time.Duration(bodyBytes)/1e6
}

// start starts an S3 server at that distance. A local one has the proxy too, so that both take the same CPU time.
func (b bucket) start(tb testenv.TB) *stores.S3 {
	store := startStore(tb)
	interceptReplies(tb, store, func(request *http.Request, arrived time.Time) {
		// The local server's own time is part of the duration, and is not added to it.
		due := arrived.Add(b.duration(request.ContentLength))
		_ = backoff.Sleep(request.Context(), time.Until(due)) // it fails only if the client has left
	})
	return store
}

// interceptReplies points the store's endpoint at a proxy, which calls beforeReply before it forwards each reply.
func interceptReplies(tb testenv.TB, store *stores.S3, beforeReply func(request *http.Request, arrived time.Time)) {
	target := &url.URL{Scheme: "http", Host: strings.TrimPrefix(store.Endpoint, "http://")}
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		arrived := time.Now()
		proxy := httputil.NewSingleHostReverseProxy(target)
		proxy.ModifyResponse = func(*http.Response) error {
			beforeReply(request, arrived)
			return nil
		}
		proxy.ServeHTTP(w, request)
	}))
	tb.Cleanup(front.Close)
	store.Endpoint = front.URL
}
