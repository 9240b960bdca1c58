package s3segments

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"hash"
	"hash/crc32"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/s3segments/cloudauth"
	"github.com/redoubtdb/redoubt/s3segments/storeurl"
)

// googleBackend uses the JSON API of Google Cloud Storage, whose S3 interface ignores If-None-Match on uploads.
// An object's generation serves as its ETag.
type googleBackend struct {
	restClient
	bucket, uploads string // URLs
}

func newGoogleBackend(c Config, l storeurl.Location, client *http.Client) *googleBackend {
	endpoint, path := strings.TrimRight(cmp.Or(c.Endpoint, "https://storage.googleapis.com"), "/"), "/storage/v1/b/"+url.PathEscape(l.Bucket)
	b := &googleBackend{restClient{http: client, readError: readGoogleError}, endpoint + path, endpoint + "/upload" + path + "/o"}
	if !c.Anonymous {
		b.credential = func() (cloudauth.Credential, error) { return cloudauth.Google(c.given()) }
	}
	return b
}

// readGoogleError reads JSON, or the plain text with which a download fails.
func readGoogleError(resp *http.Response, body []byte) *serviceError {
	var doc struct {
		Error struct {
			Code    int
			Message string
			Errors  []struct{ Reason string }
		}
	}
	status, message, reason, code := resp.StatusCode, string(body), "", ""
	switch {
	case json.Unmarshal(body, &doc) == nil && doc.Error.Code == status:
		if message = doc.Error.Message; len(doc.Error.Errors) > 0 {
			reason = doc.Error.Errors[0].Reason
		}
	case resp.Header.Get("X-Guploader-Uploadid") == "" && resp.Header.Get(googleGeneration) == "":
		return nil
	}
	switch {
	case status == http.StatusNotFound && strings.HasPrefix(message, "No such object"):
		code = "NoSuchKey"
	case status == http.StatusNotFound:
		code = "NoSuchBucket" // see ofObject
	case status == http.StatusPreconditionFailed && strings.Contains(message, "constraint"): // of an organization's policy
		code = "AccessDenied"
	case status == http.StatusPreconditionFailed && (reason == "conditionNotMet" || reason == "" || reason == http.StatusText(status)):
		code = "PreconditionFailed"
	case status == http.StatusRequestedRangeNotSatisfiable:
		code = "InvalidRange"
	case status == http.StatusForbidden:
		code = "AccessDenied"
	case status == http.StatusBadRequest && strings.Contains(strings.ToUpper(message), "CRC32C"):
		code = "BadDigest"
	case status == http.StatusConflict, status == http.StatusGone:
		code = "OperationAborted"
	case reason == "":
		code = strings.ReplaceAll(http.StatusText(status), " ", "")
	}
	return newServiceError(code, reason, message)
}

const googleGeneration = "X-Goog-Generation"

// googleObject is the API's description of an object.
type googleObject struct {
	Name         string            `json:"name"`
	Size         int64             `json:"size,string,omitempty"`
	Generation   string            `json:"generation,omitempty"`
	Created      time.Time         `json:"timeCreated,omitzero"` // "updated" also changes with the storage class
	CRC32C       string            `json:"crc32c,omitempty"`
	CacheControl string            `json:"cacheControl,omitempty"`
	Metadata     map[string]string `json:"metadata,omitempty"`
	Retention    googleRetention   `json:"retention,omitzero"`
}

type googleRetention struct {
	Mode  string    `json:"mode"`
	Until time.Time `json:"retainUntilTime"`
}

func readGoogleObject(body []byte) (o googleObject, _ error) {
	err := json.Unmarshal(body, &o)
	return o, must("a generation", err == nil && o.Generation != "")
}

func (o googleObject) info() ObjectInfo {
	return ObjectInfo{Key: o.Name, Size: o.Size, ETag: o.Generation, LastModified: o.Created, Metadata: o.Metadata}
}

func (b *googleBackend) newHash() hash.Hash { return crc32.New(crc32.MakeTable(crc32.Castagnoli)) }

func (b *googleBackend) object(key string) string {
	return b.bucket + "/o/" + strings.ReplaceAll(url.QueryEscape(key), "+", "%20")
}

// ofObject is answer for a request that names an object. Only the message, which may change, tells a missing object
// from a missing bucket. So a listing decides about any other 404.
func (b *googleBackend) ofObject(ctx context.Context, key string, err error) error {
	if err = answer(err); !hasStatus(err, http.StatusNotFound) {
		return err
	}
	for q := (listQuery{prefix: key, limit: 1}); ; {
		p, err := b.list(ctx, q)
		switch q.token = p.next; {
		case err != nil:
			return err
		case len(p.objects) > 0 && p.objects[0].Key == key:
			return errCameBack
		case len(p.objects) > 0 || !p.more:
			return ErrNotFound
		}
	}
}

func (b *googleBackend) get(ctx context.Context, key string, r byteRange) (download, error) {
	resp, err := b.send(ctx, restRequest{method: http.MethodGet, url: b.object(key), query: url.Values{"alt": {"media"}}, header: downloadHeader(r)})
	if err != nil {
		return download{}, b.ofObject(ctx, key, err)
	}
	if resp.Header.Get("X-Goog-Stored-Content-Encoding") == "gzip" { // the service would unpack it, and ignore the range
		_ = resp.Body.Close() // only read from
		return download{}, fmt.Errorf("%w: the object has Content-Encoding: gzip; upload it without that", ErrConfig)
	}
	if size, err := strconv.ParseInt(resp.Header.Get("X-Goog-Stored-Content-Length"), 10, 64); err == nil && resp.ContentLength < 0 {
		resp.ContentLength = size
	}
	_, sum, _ := strings.Cut(strings.Join(resp.Header.Values("X-Goog-Hash"), ","), "crc32c=")
	sum, _, _ = strings.Cut(sum, ",")
	return newDownload(resp, r, googleGeneration, b.newHash(), strings.TrimSpace(sum))
}

func (b *googleBackend) head(ctx context.Context, key string) (ObjectInfo, error) {
	_, body, err := b.call(ctx, restRequest{method: http.MethodGet, url: b.object(key)})
	if err != nil {
		return ObjectInfo{}, b.ofObject(ctx, key, err)
	}
	o, err := readGoogleObject(body)
	return o.info(), err
}

func (b *googleBackend) list(ctx context.Context, q listQuery) (page, error) {
	resp, body, err := b.call(ctx, restRequest{method: http.MethodGet, url: b.bucket + "/o", query: withoutEmpty(map[string]string{
		"prefix": q.prefix, "startOffset": q.after, "pageToken": q.token, "maxResults": q.pageSize(),
		"fields": "kind,nextPageToken,items(name,size,generation,timeCreated)", "prettyPrint": "false",
	})})
	if err != nil {
		return page{}, err
	}
	var doc struct {
		Kind, NextPageToken string
		Items               []googleObject
	}
	err = json.Unmarshal(body, &doc)
	p := page{more: doc.NextPageToken != "", next: doc.NextPageToken, header: resp.Header}
	for _, o := range doc.Items {
		if o.Metadata = nil; o.Name > q.after {
			p.objects = append(p.objects, o.info())
		}
	}
	return p, must("a listing", err == nil && doc.Kind == "storage#objects")
}

func (b *googleBackend) remove(ctx context.Context, d *deletion) error { return d.byVersion(ctx, b) }

// removeVersion does not use the parameter "generation", which would bypass the bucket's versioning.
func (b *googleBackend) removeVersion(ctx context.Context, key, version string) error {
	resp, body, err := b.call(ctx, restRequest{method: http.MethodDelete, url: b.object(key), query: url.Values{"ifGenerationMatch": {version}}})
	if err == nil { // fake-gcs-server answers 200
		return must("the status 204", resp.StatusCode == http.StatusNoContent || string(body) == "null\n")
	}
	return b.ofObject(ctx, key, err)
}
