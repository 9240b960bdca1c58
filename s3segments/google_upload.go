package s3segments

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// googleChunk is the size of a request in a resumable upload. It must be a multiple of 256 KiB.
const googleChunk = 16 << 20

// describeUpload returns the parameters and the JSON document that begin an upload.
func describeUpload(kind, key string, body payload, o PutOptions) (url.Values, []byte, error) {
	query := url.Values{"uploadType": {kind}, "name": {key}}
	if o.IfNoneMatch {
		query.Set("ifGenerationMatch", "0")
	}
	// A public bucket would otherwise serve an overwritten object from caches.
	object := googleObject{Name: key, CRC32C: body.sum, CacheControl: "no-store", Metadata: map[string]string{}}
	for name, value := range o.Metadata {
		object.Metadata[strings.ToLower(name)] = value
	}
	if !o.LockUntil.IsZero() {
		object.Retention = googleRetention{"Locked", o.LockUntil.UTC().Truncate(time.Second)}
	}
	doc, err := json.Marshal(object)
	return query, doc, err
}

// checkStored compares the response to an upload with what was sent.
func checkStored(reply []byte, sent payload) error {
	o, err := readGoogleObject(reply)
	if err == nil && (o.Size != sent.size() || cmp.Or(o.CRC32C, sent.sum) != sent.sum) {
		return fmt.Errorf("the store has kept %d bytes with the checksum %s, instead of %d with %s", o.Size, o.CRC32C, sent.size(), sent.sum)
	}
	return err
}

func (b *googleBackend) put(ctx context.Context, key string, body payload, o PutOptions) error {
	query, doc, err := describeUpload("multipart", key, body, o)
	if err != nil {
		return err
	}
	boundary := rand.Text()
	before := fmt.Sprintf("--%s\r\nContent-Type: application/json; charset=UTF-8\r\n\r\n%s\r\n--%[1]s\r\nContent-Type: application/octet-stream\r\n\r\n", boundary, doc)
	after := "\r\n--" + boundary + "--\r\n"
	_, reply, err := b.call(ctx, restRequest{
		method: http.MethodPost, url: b.uploads, query: query, header: http.Header{"Content-Type": {"multipart/related; boundary=" + boundary}},
		body: io.MultiReader(strings.NewReader(before), body.reader(), strings.NewReader(after)), size: int64(len(before)+len(after)) + body.size(),
	})
	if err != nil {
		return answer(err)
	}
	return checkStored(reply, body)
}

// resumable is an upload whose chunks are sent in order. The last one creates the object.
type resumable struct {
	*googleBackend
	body    payload
	session url.Values
	stored  int64
}

func (b *googleBackend) putLarge(ctx context.Context, u *upload) (err error) {
	r := &resumable{googleBackend: b}
	if r.body, err = u.payload(0, u.size); err != nil {
		return err
	}
	if err := u.begin(ctx, func(ctx context.Context) error { return r.begin(ctx, u.key, u.options) }); err != nil {
		return err
	}
	for err == nil && u.size-r.stored > googleChunk {
		err = u.part(ctx, googleChunk, r.sendChunk)
	}
	if err == nil {
		err = u.complete(ctx, u.size-r.stored, func(ctx context.Context, _ *attempt) error { return r.sendChunk(ctx) })
	}
	return err // an abandoned session costs nothing, and expires in a week
}

func (r *resumable) begin(ctx context.Context, key string, o PutOptions) error {
	query, doc, err := describeUpload("resumable", key, r.body, o)
	if err != nil {
		return err
	}
	resp, _, err := r.call(ctx, restRequest{
		method: http.MethodPost, url: r.uploads, query: query, body: bytes.NewReader(doc), size: int64(len(doc)),
		header: http.Header{"Content-Type": {"application/json; charset=UTF-8"}, "X-Upload-Content-Length": {strconv.FormatInt(r.body.size(), 10)}},
	})
	if err != nil {
		return answer(err)
	}
	if location, err := resp.Location(); err == nil {
		r.session = location.Query() // not its host, which would bypass a private endpoint
	}
	return must("an upload ID", r.session.Has("upload_id"))
}

// sendChunk continues after what the service has confirmed. The service skips bytes that it has already.
func (r *resumable) sendChunk(ctx context.Context) error {
	const incomplete = http.StatusPermanentRedirect
	total := r.body.size()
	end := min(r.stored+googleChunk, total)
	resp, reply, err := r.call(ctx, restRequest{
		method: http.MethodPut, url: r.uploads, query: r.session, accept: incomplete,
		header: http.Header{"Content-Range": {fmt.Sprintf("bytes %d-%d/%d", r.stored, end-1, total)}},
		body:   io.NewSectionReader(r.body.data, r.stored, end-r.stored), size: end - r.stored,
	})
	switch {
	case hasStatus(err, http.StatusNotFound), hasStatus(err, http.StatusGone), hasCode(err, "BadDigest"):
		return fmt.Errorf("%w: %w", errNoUpload, err)
	case err != nil:
		return answer(err)
	case resp.StatusCode != incomplete:
		return cmp.Or(must("the upload's progress", end == total), checkStored(reply, r.body))
	}
	var last int64
	_, err = fmt.Sscanf(resp.Header.Get("Range"), "bytes=0-%d", &last)
	if err == nil && last >= r.stored && last < min(end, total-1) {
		if r.stored = last + 1; end < total {
			return nil
		}
	}
	return fmt.Errorf("%w: the store has confirmed %d of %d bytes", errBody, r.stored, end)
}
