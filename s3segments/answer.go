package s3segments

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// errForeign: something answered in the place of S3.
var errForeign = errors.New("the response is not from the object store: check for a proxy in between, or another service at the endpoint")

// answer turns the SDK's errors that answer the question into our own. Only what
// S3 itself says to this very request counts: a status code may as well be that of
// a proxy, and an error within a CredentialsError that of another service.
func answer(err error) error {
	var api smithy.APIError
	if !errors.As(err, &api) {
		return err
	}
	switch code := api.ErrorCode(); {
	case code == "NoSuchUpload":
		return errNoUpload
	case code == "NoSuchKey":
		return ErrNotFound
	case code == "NotFound" && saidByS3(err): // no body, as HEAD has none
		return ErrNotFound
	case code == "PreconditionFailed" && saidByS3(err):
		return ErrExists
	case code == "InvalidRange":
		return errRange
	}
	return err
}

// saidByS3 reports whether an error is an answer with a mark of S3: its header, or a
// body as its errors have. Without a body, the SDK makes up a code from the status.
func saidByS3(err error) bool {
	if _, ok := errors.AsType[*serviceError](err); ok {
		return true // the other backends have checked their own marks
	}
	r := response(err)
	return r != nil && (r.Header.Get("X-Amz-Request-Id") != "" || strings.Contains(r.Header.Get("Content-Type"), "xml"))
}

// response is the answer that an error came with, or nil.
func response(err error) *http.Response {
	var resp *smithyhttp.ResponseError
	if errors.As(err, &resp) && resp.Response != nil && resp.Response.Response != nil && resp.HTTPStatusCode() != 0 {
		return resp.Response.Response
	}
	return nil
}

func hasStatus(err error, status int) bool {
	r := response(err)
	return r != nil && r.StatusCode == status
}

// rejections are the statuses of a request that was not carried out, and would not be if it were repeated. They mean
// that from a proxy too. 404, 409 and 412 are not among them, because they may say that the object exists by now.
var rejections = []int{
	http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusMethodNotAllowed, http.StatusLengthRequired,
	http.StatusRequestEntityTooLarge, http.StatusUnsupportedMediaType, http.StatusUnprocessableEntity, http.StatusNotImplemented,
}

// rejected reports whether a request has certainly had no effect.
func rejected(err error) bool {
	r := response(err)
	return r != nil && slices.Contains(rejections, r.StatusCode)
}

// isBare404 reports the answer to a HEAD that does not say what is not there.
func isBare404(err error) bool { return hasStatus(err, http.StatusNotFound) }

// unreachable is the error of a request that got no response. Its text omits the SDK's status 0, empty request IDs and URL.
type unreachable struct {
	error
	cause error // of the transport
}

func (e unreachable) Unwrap() error { return e.error }

func (e unreachable) Error() string {
	if request, ok := errors.AsType[*url.Error](e.cause); ok {
		if u, err := url.Parse(request.URL); err == nil {
			return fmt.Sprintf("cannot reach the object store at %s: %v", u.Host, request.Err)
		}
	}
	return fmt.Sprintf("cannot reach the object store: %v", e.cause)
}

// named adds to an error that the object store has not responded, or that something else has.
func named(err error) error {
	_, nested := errors.AsType[unreachable](err) // from another request, such as a fence's, whose context must stay
	if send, ok := errors.AsType[*smithyhttp.RequestSendError](err); ok && !nested {
		return unreachable{err, send.Err}
	}
	if r := response(err); r != nil && r.StatusCode/100 != 2 && !saidByS3(err) && !errors.Is(err, errForeign) {
		return fmt.Errorf("%w (%s): %w", errForeign, r.Status, err)
	}
	return err
}

// must is errForeign when a successful answer lacks what S3 always sends in it. Without
// it nothing may be taken for stored, nor for what is there.
func must(what string, there bool) error {
	if there {
		return nil
	}
	return fmt.Errorf("%w (it lacks %s)", errForeign, what)
}
