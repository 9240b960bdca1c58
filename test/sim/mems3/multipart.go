package mems3

import (
	"bytes"
	"encoding/xml"
	"net/http"
	"strconv"
)

// upload is a multipart upload in progress.
type upload struct {
	header http.Header       // of the request that began it
	parts  map[string][]byte // by number
}

func (s *Server) beginUpload(w http.ResponseWriter, r *http.Request) {
	s.uploaded++
	id := strconv.Itoa(s.uploaded)
	s.uploads[id] = &upload{header: r.Header, parts: map[string][]byte{}}
	reply(w, "InitiateMultipartUploadResult", struct {
		ID string `xml:"UploadId"`
	}{id})
}

// continueUpload adds a part to an upload, aborts it or completes it.
func (s *Server) continueUpload(w http.ResponseWriter, r *http.Request, path string, body []byte) {
	id := r.URL.Query().Get("uploadId")
	u := s.uploads[id]
	switch {
	case u == nil:
		fail(w, http.StatusNotFound, "NoSuchUpload")
	case r.Method == http.MethodPut:
		u.parts[r.URL.Query().Get("partNumber")] = body
		w.Header().Set("ETag", etag(body))
	case r.Method == http.MethodDelete:
		delete(s.uploads, id)
		w.WriteHeader(http.StatusNoContent)
	default:
		data, ok := u.join(body)
		if !ok {
			fail(w, http.StatusBadRequest, "InvalidPart")
			return
		}
		if o := newObject(data, u.header); s.put(w, r, path, o) {
			delete(s.uploads, id)
			reply(w, "CompleteMultipartUploadResult", struct{ ETag string }{o.etag})
		}
	}
}

// join concatenates the parts that a completion request names.
func (u *upload) join(request []byte) (data []byte, ok bool) {
	var named struct {
		Numbers []string `xml:"Part>PartNumber"`
	}
	if xml.Unmarshal(request, &named) != nil {
		return nil, false
	}
	parts := make([][]byte, len(named.Numbers))
	for i, number := range named.Numbers {
		if parts[i], ok = u.parts[number]; !ok {
			return nil, false
		}
	}
	return bytes.Join(parts, nil), true
}
