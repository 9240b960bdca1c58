package s3segments

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// blobHeader returns the headers of a request that creates a blob.
func blobHeader(o PutOptions) http.Header {
	h := http.Header{}
	if o.IfNoneMatch {
		h.Set("If-None-Match", "*")
	}
	for name, value := range o.Metadata { // not through Set, because the service keeps a name's case
		h[azureMeta+strings.ReplaceAll(strings.ToLower(name), "-", "_")] = []string{value}
	}
	if !o.LockUntil.IsZero() {
		h.Set("X-Ms-Immutability-Policy-Until-Date", o.LockUntil.UTC().Format(http.TimeFormat))
		h.Set("X-Ms-Immutability-Policy-Mode", "Locked")
	}
	return h
}

// cannotOverwrite are the codes that only an existing blob causes.
var cannotOverwrite = []string{"BlobImmutableDueToPolicy", "BlobImmutableDueToLegalHold", "UnauthorizedBlobOverwrite", "InvalidObjectState"}

// write sends a body with its checksum.
func (b *azureBackend) write(ctx context.Context, key string, query url.Values, header http.Header, body payload, o PutOptions) error {
	r := b.request(http.MethodPut, key, query, header)
	r.body, r.size = body.reader(), body.size()
	r.header.Set("Content-Md5", body.sum)
	_, err := b.exchange(ctx, r)
	if o.IfNoneMatch && slices.ContainsFunc(cannotOverwrite, func(code string) bool { return hasCode(err, code) }) {
		return ErrExists
	}
	return err
}

func (b *azureBackend) put(ctx context.Context, key string, body payload, o PutOptions) error {
	h := blobHeader(o)
	h.Set("X-Ms-Blob-Type", "BlockBlob")
	return b.write(ctx, key, nil, h, body, o)
}

// putLarge stages blocks and commits their list. The service discards abandoned blocks after a week.
func (b *azureBackend) putLarge(ctx context.Context, u *upload) error {
	whole, err := u.payload(0, u.size)
	if err != nil {
		return err
	}
	// All writers of a blob share one set of staged blocks, so equal IDs would mix their bytes. IDs must have one length.
	ids, own := make([]string, u.parts()), rand.Text()
	for i := range ids {
		ids[i] = base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "%.24s%06d", own, i))
	}
	err = u.eachPart(ctx, func(ctx context.Context, i int, part payload) error {
		return b.write(ctx, u.key, url.Values{"comp": {"block"}, "blockid": {ids[i]}}, nil, part, u.options)
	})
	if err != nil {
		return err
	}
	text := xml.Header + "<BlockList><Latest>" + strings.Join(ids, "</Latest><Latest>") + "</Latest></BlockList>"
	list, err := newPayload(b.newHash(), strings.NewReader(text), 0, int64(len(text)))
	if err != nil {
		return err
	}
	h := blobHeader(u.options)
	h.Set("Content-Type", "application/xml")
	h.Set("X-Ms-Blob-Content-Md5", whole.sum)
	return u.complete(ctx, 0, func(ctx context.Context, _ *attempt) error {
		return b.write(ctx, u.key, url.Values{"comp": {"blocklist"}}, h, list, u.options)
	})
}
