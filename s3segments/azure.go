package s3segments

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/xml"
	"errors"
	"fmt"
	"hash"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/s3segments/cloudauth"
	"github.com/redoubtdb/redoubt/s3segments/storeurl"
)

const (
	// azureVersion is the first version of the API whose listings can start at a name.
	azureVersion = "2026-02-06"
	// azureMeta begins the headers with metadata, whose names cannot have hyphens. Underscores stand for them.
	azureMeta            = "x-ms-meta-"
	azureRequestID       = "X-Ms-Request-Id"
	azureUnauthenticated = "AuthenticationFailed"
	// azureMaxSkew is the error of a request's date from which it is corrected. The service allows 15 minutes.
	azureMaxSkew = 4 * time.Minute
)

var (
	errHierarchical = fmt.Errorf("%w: the storage account has a hierarchical namespace, which lists objects in another order: use an account without one", ErrConfig)
	errRulesHidden  = errors.New("the Blob Storage API does not show them")
)

// azureCodes are S3's codes for Azure's.
var azureCodes = map[string]string{
	"BlobNotFound": "NoSuchKey", "ContainerNotFound": "NoSuchBucket",
	"BlobAlreadyExists": "PreconditionFailed", "ConditionNotMet": "PreconditionFailed",
	"BlobArchived": "InvalidObjectState", "BlobBeingRehydrated": "InvalidObjectState",
	"InvalidBlockList":                "NoSuchUpload",     // any write to a blob discards its uncommitted blocks
	"InvalidBlobOrBlock":              "OperationAborted", // a concurrent write to the blob can cause it, so it is retried
	"Md5Mismatch":                     "BadDigest",
	"AuthorizationPermissionMismatch": "AccessDenied",
}

// azureBackend keeps objects as block blobs in a container of Azure Blob Storage.
type azureBackend struct {
	restClient
	container string       // URL
	skew      atomic.Int64 // the service's clock minus ours, as a time.Duration
}

func newAzureBackend(c Config, l storeurl.Location, client *http.Client) *azureBackend {
	account := strings.TrimRight(cmp.Or(c.Endpoint, "https://"+l.Account+".blob.core.windows.net"), "/")
	if c.PathStyle && c.Endpoint != "" {
		account = withoutAccount(account, l.Account) + "/" + l.Account
	}
	b := &azureBackend{container: account + "/" + l.Bucket}
	b.restClient = restClient{http: client, readError: b.readAzureError}
	if !c.Anonymous {
		b.credential = func() (cloudauth.Credential, error) { return cloudauth.Azure(l.Account, c.given()) }
	}
	return b
}

// withoutAccount removes the account from the end of a path-style endpoint, where Azurite's connection strings have it.
func withoutAccount(endpoint, account string) string {
	trimmed := strings.TrimRight(endpoint, "/")
	if u, err := url.Parse(trimmed); err == nil && account != "" && strings.HasSuffix(u.Path, "/"+account) {
		return strings.TrimSuffix(trimmed, "/"+account)
	}
	return endpoint
}

// readAzureError also adopts the service's time if a request was refused for its date, as the AWS SDK does.
func (b *azureBackend) readAzureError(resp *http.Response, body []byte) *serviceError {
	if resp.Header.Get(azureRequestID) == "" {
		return nil
	}
	var doc struct{ Code, Message, AuthenticationErrorDetail, HeaderName, QueryParameterName string }
	_ = xml.Unmarshal(body, &doc) // the response to a HEAD has no body
	own := cmp.Or(resp.Header.Get("X-Ms-Error-Code"), doc.Code, strconv.Itoa(resp.StatusCode))
	code := azureCodes[own]
	if now, err := http.ParseTime(resp.Header.Get("Date")); err == nil && own == azureUnauthenticated && resp.Request != nil {
		if sent, _ := http.ParseTime(resp.Request.Header.Get("X-Ms-Date")); now.Sub(sent).Abs() > azureMaxSkew {
			b.skew.Store(int64(time.Until(now)))
			code = "RequestTimeTooSkewed"
		}
	}
	message, _, _ := strings.Cut(doc.Message, "\n")                 // the request's ID and time follow
	detail, _, _ := strings.Cut(doc.AuthenticationErrorDetail, "'") // it may quote the signature
	return newServiceError(code, own, cmp.Or(message, resp.Status)+" "+detail+doc.HeaderName+doc.QueryParameterName)
}

// request addresses a blob, or the container if key is empty.
func (b *azureBackend) request(method, key string, query url.Values, header http.Header) restRequest {
	r := restRequest{method: method, url: b.container, query: query, header: http.Header{
		"X-Ms-Version": {azureVersion},
		"X-Ms-Date":    {time.Now().Add(time.Duration(b.skew.Load())).UTC().Format(http.TimeFormat)},
	}}
	if key != "" {
		r.url += "/" + strings.NewReplacer("+", "%20", "%2F", "/").Replace(url.QueryEscape(key))
	}
	maps.Copy(r.header, header)
	return r
}

// exchange makes a request whose result is in the response's header.
func (b *azureBackend) exchange(ctx context.Context, r restRequest) (*http.Response, error) {
	resp, _, err := b.call(ctx, r)
	if err != nil {
		return nil, answer(err)
	}
	return resp, must("a request ID", resp.Header.Get(azureRequestID) != "")
}

func (b *azureBackend) newHash() hash.Hash { return md5.New() }

func (b *azureBackend) get(ctx context.Context, key string, r byteRange) (download, error) {
	resp, err := b.send(ctx, b.request(http.MethodGet, key, nil, downloadHeader(r)))
	if err != nil {
		return download{}, answer(err)
	}
	return newDownload(resp, r, azureRequestID, b.newHash(), resp.Header.Get("Content-Md5"))
}

func (b *azureBackend) head(ctx context.Context, key string) (ObjectInfo, error) {
	resp, err := b.exchange(ctx, b.request(http.MethodHead, key, nil, nil))
	if err != nil {
		return ObjectInfo{}, err
	}
	info, err := azureBlob{Name: key, Size: resp.ContentLength, ETag: resp.Header.Get("Etag"), Modified: resp.Header.Get("Last-Modified")}.info()
	info.Metadata = map[string]string{}
	for header, values := range resp.Header {
		if name, ok := strings.CutPrefix(strings.ToLower(header), azureMeta); ok {
			info.Metadata[strings.ReplaceAll(name, "_", "-")] = values[0]
		}
	}
	return info, err
}

type azureBlob struct {
	Name     string
	Size     int64  `xml:"Properties>Content-Length"`
	ETag     string `xml:"Properties>Etag"` // quoted only in headers
	Modified string `xml:"Properties>Last-Modified"`
	Type     string `xml:"Properties>ResourceType"`
}

func (o azureBlob) info() (ObjectInfo, error) {
	if o.Type == "directory" {
		return ObjectInfo{}, errHierarchical
	}
	modified, err := http.ParseTime(o.Modified)
	return ObjectInfo{Key: o.Name, Size: o.Size, ETag: strings.Trim(o.ETag, `"`), LastModified: modified}, must("an ETag or a time", o.ETag != "" && err == nil)
}

func (b *azureBackend) list(ctx context.Context, q listQuery) (page, error) {
	query := withoutEmpty(map[string]string{"restype": "container", "comp": "list", "prefix": q.prefix, "marker": q.token, "maxresults": q.pageSize()})
	if q.token == "" && q.after != "" && strings.HasPrefix(q.after, q.prefix) {
		query.Set("startFrom", q.after)
	}
	resp, body, err := b.call(ctx, b.request(http.MethodGet, "", query, nil))
	if err != nil {
		return page{}, err
	}
	var doc struct {
		XMLName    xml.Name    `xml:"EnumerationResults"`
		Blobs      []azureBlob `xml:"Blobs>Blob"`
		NextMarker string
	}
	err = xml.Unmarshal(body, &doc)
	p := page{more: doc.NextMarker != "", next: doc.NextMarker, header: resp.Header}
	for _, o := range doc.Blobs {
		info, err := o.info()
		if err != nil {
			return page{}, err
		}
		if info.Key > q.after {
			p.objects = append(p.objects, info)
		}
	}
	return p, must("a listing", err == nil)
}

func (b *azureBackend) remove(ctx context.Context, d *deletion) error { return d.byVersion(ctx, b) }

func (b *azureBackend) removeVersion(ctx context.Context, key, version string) error {
	_, err := b.exchange(ctx, b.request(http.MethodDelete, key, nil, http.Header{"If-Match": {`"` + version + `"`}}))
	return err
}

func (b *azureBackend) describeAccount(ctx context.Context) (*http.Response, error) {
	return b.exchange(ctx, b.request(http.MethodGet, "", url.Values{"restype": {"account"}, "comp": {"properties"}}, nil))
}

// check does without the account's description, which an identity may be unable to read.
func (b *azureBackend) check(ctx context.Context) error {
	if _, err := b.list(ctx, listQuery{limit: 1}); err != nil {
		return err
	}
	if account, err := b.describeAccount(ctx); err == nil && strings.EqualFold(account.Header.Get("X-Ms-Is-Hns-Enabled"), "true") {
		return errHierarchical
	}
	return nil
}

// singleZone includes geo-redundant accounts, because their second copy is asynchronous.
func (b *azureBackend) singleZone(ctx context.Context) (string, error) {
	account, err := b.describeAccount(ctx)
	if hasCode(err, "AccessDenied") {
		return "", errors.New("the identity lacks Microsoft.Storage/storageAccounts/blobServices/getInfo/action")
	}
	if err != nil {
		return "", err
	}
	if sku := account.Header.Get("X-Ms-Sku-Name"); !strings.HasSuffix(sku, "ZRS") {
		return sku, must("the account's SKU", sku != "")
	}
	return "", nil
}

func (b *azureBackend) harmfulRules(context.Context, []string) ([]string, error) {
	return nil, errRulesHidden
}
