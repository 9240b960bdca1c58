package mems3

import (
	"crypto/md5"
	"encoding/xml"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// object never changes once it is stored.
type object struct {
	data     []byte
	etag     string
	modified time.Time
	metadata http.Header
}

func etag(data []byte) string { return fmt.Sprintf(`"%x"`, md5.Sum(data)) }

func newObject(data []byte, header http.Header) *object {
	metadata := header.Clone()
	maps.DeleteFunc(metadata, func(name string, _ []string) bool { return !strings.HasPrefix(name, "X-Amz-Meta-") })
	return &object{data: data, etag: etag(data), modified: time.Now().UTC().Truncate(time.Second), metadata: metadata}
}

// put reports whether the request's condition held.
func (s *Server) put(w http.ResponseWriter, r *http.Request, path string, o *object) bool {
	if r.Header.Get("If-None-Match") == "*" && s.objects[path] != nil {
		fail(w, http.StatusPreconditionFailed, "PreconditionFailed")
		return false
	}
	s.objects[path] = o
	w.Header().Set("ETag", o.etag)
	return true
}

func (s *Server) get(w http.ResponseWriter, r *http.Request, path string) {
	o := s.objects[path]
	switch {
	case o == nil && r.Method == http.MethodHead:
		w.WriteHeader(http.StatusNotFound)
		return
	case o == nil:
		fail(w, http.StatusNotFound, "NoSuchKey")
		return
	}
	data, status := o.data, http.StatusOK
	if byteRange := r.Header.Get("Range"); byteRange != "" {
		var first, last int
		if _, err := fmt.Sscanf(byteRange, "bytes=%d-%d", &first, &last); err != nil || first >= len(data) || last < first {
			fail(w, http.StatusRequestedRangeNotSatisfiable, "InvalidRange")
			return
		}
		last = min(last, len(data)-1)
		w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", first, last, len(data)))
		data, status = data[first:last+1], http.StatusPartialContent
	}
	maps.Copy(w.Header(), o.metadata)
	w.Header().Set("ETag", o.etag)
	w.Header().Set("Last-Modified", o.modified.Format(http.TimeFormat))
	w.Header().Set("Content-Length", strconv.Itoa(len(data)))
	w.WriteHeader(status)
	if r.Method == http.MethodGet {
		w.Write(data)
	}
}

// pageSize is the most keys that one listing returns.
const pageSize = 1000

func (s *Server) list(w http.ResponseWriter, bucket string, query url.Values) {
	type entry struct {
		Key, ETag    string
		Size         int
		LastModified time.Time
	}
	var page struct {
		Name                  string
		IsTruncated           bool
		NextContinuationToken string `xml:",omitempty"`
		Contents              []entry
	}
	page.Name = bucket
	prefix, after := query.Get("prefix"), max(query.Get("start-after"), query.Get("continuation-token"))
	var keys []string
	for path := range s.objects {
		if key, ok := strings.CutPrefix(path, bucket+"/"); ok && strings.HasPrefix(key, prefix) && key > after {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	limit := pageSize
	if n, err := strconv.Atoi(query.Get("max-keys")); err == nil && n > 0 {
		limit = min(limit, n)
	}
	if len(keys) > limit {
		keys, page.IsTruncated, page.NextContinuationToken = keys[:limit], true, keys[limit-1]
	}
	for _, key := range keys {
		o := s.objects[bucket+"/"+key]
		page.Contents = append(page.Contents, entry{key, o.etag, len(o.data), o.modified})
	}
	reply(w, "ListBucketResult", page)
}

func (s *Server) deleteAll(w http.ResponseWriter, bucket string, body []byte) {
	var request struct {
		Keys []string `xml:"Object>Key"`
	}
	if xml.Unmarshal(body, &request) != nil || len(request.Keys) > pageSize {
		fail(w, http.StatusBadRequest, "MalformedXML")
		return
	}
	for _, key := range request.Keys {
		delete(s.objects, bucket+"/"+key)
	}
	reply(w, "DeleteResult", struct{}{})
}
