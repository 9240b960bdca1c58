package s3segments

import (
	"context"
	"encoding/base64"
	"fmt"
	"hash"
	"io"
	"net/http"
)

// backend is the API of one service, for one bucket. Its keys include the Store's prefix.
//
// A call is one attempt. Retries, time limits, metrics and Classify belong to the Store. So that they need only one
// vocabulary, every backend reports failures with the types of the AWS SDK, and with S3's code where S3 has one.
type backend interface {
	// newHash returns the checksum that uploads carry.
	newHash() hash.Hash
	// put stores an object in one request. Error: ErrExists.
	put(ctx context.Context, key string, body payload, o PutOptions) error
	// putLarge stores an object in several requests, each of which it makes through u.
	putLarge(ctx context.Context, u *upload) error
	// get begins a download. Errors: ErrNotFound, errRange.
	get(ctx context.Context, key string, r byteRange) (download, error)
	// head describes an object. Error: ErrNotFound.
	head(ctx context.Context, key string) (ObjectInfo, error)
	// list returns one page of objects, in the order of their keys.
	list(ctx context.Context, q listQuery) (page, error)
	// remove deletes objects, under the fence that Config.BeforeDelete describes.
	remove(ctx context.Context, d *deletion) error

	// check returns why the bucket cannot be used.
	check(ctx context.Context) error
	// harmfulRules names the lifecycle rules that delete or archive objects in one of the folders.
	harmfulRules(ctx context.Context, folders []string) ([]string, error)
	// singleZone names the setting that keeps the bucket in one zone, if any.
	singleZone(ctx context.Context) (string, error)
}

// payload is the body of an upload.
type payload struct {
	data *io.SectionReader
	sum  string // of backend.newHash, in base64
}

func newPayload(h hash.Hash, f io.ReaderAt, offset, size int64) (payload, error) {
	p := payload{data: io.NewSectionReader(f, offset, size)}
	_, err := io.Copy(h, p.reader())
	p.sum = encodeSum(h)
	return p, err
}

func encodeSum(h hash.Hash) string { return base64.StdEncoding.EncodeToString(h.Sum(nil)) }

func (p payload) size() int64               { return p.data.Size() }
func (p payload) reader() *io.SectionReader { return io.NewSectionReader(p.data, 0, p.size()) }

// byteRange is n bytes from an offset. The zero value is a whole object.
type byteRange struct{ offset, n int64 }

// header returns the value of a Range header, or "".
func (r byteRange) header() string {
	if r.n == 0 {
		return ""
	}
	return fmt.Sprintf("bytes=%d-%d", r.offset, r.offset+r.n-1)
}

// download is a response whose body the caller reads and closes.
type download struct {
	body   io.ReadCloser // fails after its last byte if it does not have the store's checksum
	length *int64
	// metadata and crc32 are the arguments of intact.
	metadata map[string]string
	crc32    string
}

type listQuery struct {
	prefix string
	after  string // only later keys are listed
	token  string // page.next of the previous page
	limit  int32  // 0: the service's
}

// page is a part of a listing. It may be empty although more follow.
type page struct {
	objects []ObjectInfo
	more    bool
	next    string
	header  http.Header
}
