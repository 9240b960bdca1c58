// Package mems3 is an S3 service in memory, reached through an http.RoundTripper. It implements the
// requests that package s3segments makes: conditional puts, ranged gets, listings, batch deletions and
// multipart uploads, with path-style addresses. It passes the suite in s3segments/storetest.
//
// It checks neither signatures nor upload checksums, and every bucket exists.
package mems3

import (
	"bytes"
	"encoding/xml"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
)

// Host is the service's name in the rules of a fabric.
const Host = "s3"

// Server holds the objects. The zero value is ready to use.
type Server struct {
	mu       sync.Mutex
	objects  map[string]*object // by bucket/key
	uploads  map[string]*upload // by id
	uploaded int                // multipart uploads that were begun
	requests int
}

// Requests returns how many requests the service has received.
func (s *Server) Requests() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.requests
}

// Config is the configuration with which a host reaches a cluster's objects.
func (s *Server) Config(h *fabric.Host, cluster string) s3segments.Config {
	return s3segments.Config{
		URL: "s3://bucket/prefix", Cluster: cluster, Endpoint: "http://s3.invalid", Region: "us-east-1", PathStyle: true,
		AccessKey: "key", SecretKey: "secret", Transport: transport{s, h},
	}
}

type transport struct {
	s    *Server
	host *fabric.Host
}

// RoundTrip reads the whole request before it sends it, because the request may arrive after the caller has returned.
func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	var body bytes.Buffer
	if r.Body != nil {
		defer r.Body.Close()
		body.Grow(int(max(r.ContentLength, 0)) + bytes.MinRead)
		if _, err := body.ReadFrom(r.Body); err != nil {
			return nil, err
		}
	}
	sent := r.Clone(r.Context())
	return fabric.Call(r.Context(), t.host, Host, func() *http.Response {
		w := httptest.NewRecorder()
		t.s.serve(w, sent, body.Bytes())
		resp := w.Result()
		resp.Request = sent
		return resp
	})
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request, body []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests++
	if s.objects == nil {
		s.objects, s.uploads = map[string]*object{}, map[string]*upload{}
	}
	w.Header().Set("X-Amz-Request-Id", "mems3")
	w.Header().Set("Date", time.Now().UTC().Format(http.TimeFormat))
	path, query := strings.TrimPrefix(r.URL.Path, "/"), r.URL.Query()
	bucket, key, _ := strings.Cut(path, "/")
	switch {
	case key == "" && r.Method == http.MethodHead:
	case key == "" && query.Has("list-type"):
		s.list(w, bucket, query)
	case key == "" && query.Has("delete"):
		s.deleteAll(w, bucket, body)
	case key == "":
		fail(w, http.StatusNotImplemented, "NotImplemented")
	case query.Has("uploads"):
		s.beginUpload(w, r)
	case query.Has("uploadId"):
		s.continueUpload(w, r, path, body)
	case r.Method == http.MethodPut:
		s.put(w, r, path, newObject(body, r.Header))
	case r.Method == http.MethodGet, r.Method == http.MethodHead:
		s.get(w, r, path)
	default:
		fail(w, http.StatusNotImplemented, "NotImplemented")
	}
}

// reply writes an XML document.
func reply(w io.Writer, root string, content any) {
	if err := xml.NewEncoder(w).EncodeElement(content, xml.StartElement{Name: xml.Name{Local: root}}); err != nil {
		panic(err) // the types are this package's, and the writer is memory
	}
}

func fail(w http.ResponseWriter, status int, code string) {
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(status)
	reply(w, "Error", struct{ Code, Message string }{code, http.StatusText(status)})
}
