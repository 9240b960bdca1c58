package s3segments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"

	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/redoubtdb/redoubt/s3segments/cloudauth"
)

// maxDocument bounds a response other than an object.
const maxDocument = 64 << 20

// restClient sends the requests of the backends that have no SDK.
type restClient struct {
	http       *http.Client
	credential func() (cloudauth.Credential, error) // nil: requests are anonymous
	// readError returns the error in a response, or nil if the response is not the service's.
	readError func(resp *http.Response, body []byte) *serviceError
}

type restRequest struct {
	method, url string
	query       url.Values
	header      http.Header
	body        io.Reader
	size        int64
	accept      int // a status that is no error, apart from 2xx
}

// serviceError is a smithy.APIError that is known to come from the store.
type serviceError struct{ smithy.GenericAPIError }

// newServiceError takes S3's code, if it has one, and the service's own.
func newServiceError(code, own, message string) *serviceError {
	if message = strings.Join(strings.Fields(message), " "); code != "" && own != "" {
		message += " (" + own + ")"
	}
	return &serviceError{smithy.GenericAPIError{Code: cmp.Or(code, own), Message: fmt.Sprintf("%.500s", message)}}
}

// send makes one request. The caller closes the response's body.
func (c restClient) send(ctx context.Context, r restRequest) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, r.method, r.url, nil)
	if err != nil {
		return nil, err
	}
	req.URL.RawQuery = strings.ReplaceAll(r.query.Encode(), "+", "%20")
	maps.Copy(req.Header, r.header)
	req.Header.Set("User-Agent", "redoubt")
	if r.size > 0 {
		req.Body, req.ContentLength = &lentBody{r: r.body}, r.size
		defer req.Body.Close()
	}
	var credential cloudauth.Credential
	if c.credential != nil {
		if credential, err = c.credential(); err == nil {
			err = credential.Authorize(req)
		}
		if err != nil {
			return nil, &CredentialsError{cause: err}
		}
	}
	resp, err := c.http.Do(req)
	if err != nil { // without the URL, because that of an upload grants access to it
		return nil, &smithyhttp.RequestSendError{Err: cmp.Or(errors.Unwrap(err), err)}
	}
	if resp.StatusCode/100 == 2 || resp.StatusCode == r.accept {
		return resp, nil
	}
	return nil, c.failure(resp, credential)
}

func (c restClient) failure(resp *http.Response, credential cloudauth.Credential) error {
	defer resp.Body.Close()                                  // only read from
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10)) // the status may say enough
	err := &smithyhttp.ResponseError{Response: &smithyhttp.Response{Response: resp}, Err: errForeign}
	said := c.readError(resp, body)
	if said == nil {
		return err
	}
	if err.Err = said; credential == nil || !isRefusal(err) {
		return err
	}
	if (resp.StatusCode == http.StatusUnauthorized || said.Code == azureUnauthenticated) && credential.Rejected() {
		said.Code = "TokenRefreshRequired"
	}
	return &refusal{cause: err, hint: "the credentials are from " + credential.Source()}
}

// call is send for a response that is read whole.
func (c restClient) call(ctx context.Context, r restRequest) (*http.Response, []byte, error) {
	resp, err := c.send(ctx, r)
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close() // only read from
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxDocument))
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %w", errBody, err)
	}
	return resp, body, nil
}

// lentBody keeps the transport from reading after an early response, when the caller may reuse the memory.
type lentBody struct {
	mu sync.Mutex
	r  io.Reader
}

func (b *lentBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.r == nil {
		return 0, io.EOF
	}
	return b.r.Read(p)
}

func (b *lentBody) Close() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.r = nil
	return nil
}

// downloadHeader asks for stored bytes, uncompressed.
func downloadHeader(r byteRange) http.Header {
	h := http.Header{"Accept-Encoding": {"identity"}}
	if r.n > 0 {
		h.Set("Range", r.header())
	}
	return h
}

// newDownload checks that a response has the service's header mark, and the range that was asked for.
// sum is the checksum of the whole object, if it has one.
func newDownload(resp *http.Response, r byteRange, mark string, h hash.Hash, sum string) (download, error) {
	whole := resp.StatusCode == http.StatusOK
	fits := r.n == 0 || resp.ContentLength == 0 || r.offset == 0 && resp.ContentLength <= r.n
	if !whole {
		var first, last int64
		_, err := fmt.Sscanf(resp.Header.Get("Content-Range"), "bytes %d-%d/", &first, &last)
		fits, resp.ContentLength = err == nil && first == r.offset && last < first+r.n, last-first+1 // it may be chunked
	}
	if err := cmp.Or(must(mark, resp.Header.Get(mark) != ""), must("a length", resp.ContentLength >= 0), must("the requested range", fits)); err != nil {
		_ = resp.Body.Close() // only read from
		return download{}, err
	}
	d := download{body: resp.Body, length: &resp.ContentLength}
	if whole && sum != "" {
		d.body = verifiedBody{resp.Body, h, sum}
	}
	return d, nil
}

type verifiedBody struct {
	io.ReadCloser
	hash hash.Hash
	want string
}

func (b verifiedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.hash.Write(p[:n])
	if err == io.EOF && encodeSum(b.hash) != b.want {
		err = fmt.Errorf("its checksum is %s, and the store has recorded %s", encodeSum(b.hash), b.want)
	}
	return n, err
}

// withoutEmpty makes a query of the parameters that have a value.
func withoutEmpty(parameters map[string]string) url.Values {
	query := url.Values{}
	for name, value := range parameters {
		if value != "" {
			query.Set(name, value)
		}
	}
	return query
}

// pageSize is the limit for a service whose listing includes the key at which it starts.
func (q listQuery) pageSize() string {
	if q.limit > 0 && q.after != "" {
		q.limit++
	}
	return strconv.Itoa(int(cmp.Or(q.limit, 1000)))
}
