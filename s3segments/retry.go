package s3segments

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

// retryDelay is how long to wait between attempts. The zero value has defaults.
type retryDelay struct {
	first, max time.Duration // default 100 ms and 5 s
}

// after is the pause after the n-th failure in a row, from 1: doubled each
// time up to max, and then between half and all of that by chance.
func (b retryDelay) after(n int) time.Duration {
	first, limit := b.first, b.max
	if first <= 0 {
		first = 100 * time.Millisecond
	}
	if limit <= 0 {
		limit = 5 * time.Second
	}
	d := limit
	if n < 30 {
		d = min(limit, first<<(n-1))
	}
	return d/2 + rand.N(d/2+1)
}

// errNoAnswer ends an attempt that took too long.
var errNoAnswer = errors.New("request timed out")

// attempt is one try of an operation, under its own time limit.
type attempt struct {
	timer    *time.Timer
	cancel   context.CancelCauseFunc
	received int64 // bytes of objects
}

func newAttempt(ctx context.Context, limit time.Duration) (context.Context, *attempt) {
	ctx, cancel := context.WithCancelCause(ctx)
	return ctx, &attempt{cancel: cancel, timer: time.AfterFunc(limit, func() { cancel(errNoAnswer) })}
}

// allow gives the attempt so much time from now on.
func (a *attempt) allow(d time.Duration) { a.timer.Reset(d) }

func (a *attempt) end() {
	a.timer.Stop()
	a.cancel(nil)
}

type attemptFunc = func(context.Context, *attempt) error

// request is an operation with its limits.
type request struct {
	op, what string
	size     int64 // bytes that an attempt sends
	attempts int
	probe    bool // it neither begins nor ends an Outage
	try      attemptFunc
}

// cutConnection hides that a request has ended with an EOF, which a decoder would take for the end of a truncated object.
type cutConnection struct{ error }

func (e cutConnection) Is(target error) bool {
	return target != io.EOF && target != io.ErrUnexpectedEOF && errors.Is(e.error, target)
}

func (e cutConnection) As(target any) bool { return errors.As(e.error, target) }

// requestError is the error of a request, and remembers its Store.
type requestError struct {
	store   *Store
	request string
	cause   error
}

func (e *requestError) Error() string { return e.request + ": " + e.cause.Error() }
func (e *requestError) Unwrap() error { return e.cause }

func (s *Store) failure(request string, cause error) error { return &requestError{s, request, cause} }

// Caused reports whether err is from a request of this Store. A caller with two stores can then name the one that failed.
func (s *Store) Caused(err error) bool {
	e, ok := errors.AsType[*requestError](err)
	return ok && e.store == s
}

// do runs f until it succeeds, fails for good, or has used up its attempts.
// size is how many bytes an attempt sends. The error says what was being done,
// and wraps the last attempt's.
func (s *Store) do(ctx context.Context, op, what string, size int64, f attemptFunc) error {
	failed, err := s.retry(ctx, request{op: op, what: what, size: size, attempts: s.attempts, try: f})
	if failed {
		s.outageGoesOn(errors.Unwrap(err), true)
	}
	return err
}

// retry is do without the warning of an outage. failed is set if the last attempt has had no answer, and ctx has not ended.
func (s *Store) retry(ctx context.Context, r request) (failed bool, _ error) {
	op, what := r.op, r.what
	began := time.Now()
	for n := 1; ; n++ {
		actx, a := newAttempt(ctx, s.timeout+transferTime(r.size))
		start := time.Now()
		err := r.try(actx, a)
		timedOut := context.Cause(actx) == errNoAnswer
		a.end()
		s.countBytes(r, a, err)
		if sdk, ok := err.(*smithy.OperationError); ok {
			err = sdk.Err // the operation is named below
		}
		var unsigned *CredentialsError
		if errors.As(err, &unsigned) {
			err = unsigned // what the SDK was doing with them is of no interest
		}
		if err = named(err); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			err = cutConnection{err}
		}
		if _, silent := errors.AsType[*smithy.CanceledError](err); silent && timedOut && !errors.Is(err, errHeldBack) {
			err = unreachable{err, errors.New("no response")}
		}
		if timedOut && err != nil {
			err = fmt.Errorf("%w (%v): %w", errNoAnswer, time.Since(start).Round(time.Millisecond), err)
		}
		if errors.Is(err, errHeldBack) {
			return false, s.failure(op+" "+what, err)
		}
		if err == nil || isAnswer(err) {
			var fault error
			if errors.Is(err, ErrDamaged) || isArchived(err) {
				fault = err
			}
			s.metrics.Request(op, time.Since(start), fault)
			if !r.probe {
				s.outageEnds()
			}
			if err != nil {
				return false, s.failure(op+" "+what, err)
			}
			return false, nil
		}
		if ctx.Err() != nil {
			return false, s.failure(op+" "+what, errors.Join(context.Cause(ctx), err))
		}
		s.metrics.Request(op, time.Since(start), err)
		again := retryable(err)
		if s.keys != nil && (unsigned != nil || isRefusal(err)) {
			again = s.keys.refused(ctx, start) || again
			err = s.keys.explain(err)
		}
		if !r.probe {
			s.outageGoesOn(err, false)
		}
		if n == r.attempts || !again {
			return true, s.failure(fmt.Sprintf("%s %s (attempt %d)", op, what, n), err)
		}
		s.log.Debug("s3 request failed, retrying", "op", op, "object", what, "attempt", n, "err", err)
		if s.onRetry != nil {
			s.onRetry(time.Since(began), fmt.Errorf("%s: %s", s.root, Outage{Err: err}.Reason()))
		}
		if cause := backoff.Sleep(ctx, s.pause(n, err)); cause != nil {
			return false, s.failure(op+" "+what, errors.Join(cause, err))
		}
	}
}

// pause is the wait after the n-th failure. Google throttles above one write a second to a name, which the first
// pauses are too short for.
func (s *Store) pause(n int, err error) time.Duration {
	if _, rest := errors.AsType[*serviceError](err); rest && hasStatus(err, http.StatusTooManyRequests) {
		n += 4
	}
	return s.backoff.after(n)
}

// isAnswer reports an error that is the answer to the request: S3 is there, and
// asking again gives the same.
func isAnswer(err error) bool {
	return Classify(err).OfObject() || isArchived(err) || errors.Is(err, ErrExists) || errors.Is(err, errNoUpload) ||
		errors.Is(err, errConflict) || errors.Is(err, errRange)
}

// passing are S3's error codes beyond those of status 5xx that may pass.
var passing = []string{
	"SlowDown", "Throttling", "ThrottlingException", "TooManyRequestsException", "RequestLimitExceeded", "BandwidthLimitExceeded",
	"RequestTimeout", "InternalError", "ServiceUnavailable",
	"OperationAborted", "ConditionalRequestConflict", // another request is at the same key
	"IncompleteBody", "BadDigest", "XAmzContentSHA256Mismatch", // damaged on the way
	"RequestTimeTooSkewed", "RequestExpired", // the SDK has adjusted to the server's clock
	"ExpiredToken", "ExpiredTokenException", "TokenRefreshRequired", // see keychain
}

// retryable reports whether trying the same request again may help.
func retryable(err error) bool {
	if errors.Is(err, ErrNoConditions) {
		return false
	}
	for _, passes := range []error{errNoAnswer, errBody, errChecksum, errForeign, errCameBack} {
		if errors.Is(err, passes) {
			return true
		}
	}
	var unsigned *CredentialsError
	if errors.As(err, &unsigned) {
		return unsigned.passes()
	}
	var api smithy.APIError
	if errors.As(err, &api) && slices.Contains(passing, api.ErrorCode()) {
		return true
	}
	var resp *smithyhttp.ResponseError
	if errors.As(err, &resp) && resp.Response != nil && resp.HTTPStatusCode() != 0 {
		code := resp.HTTPStatusCode()
		return code >= 500 || code == http.StatusTooManyRequests || code == http.StatusRequestTimeout ||
			code/100 == 2 // an answer that could not be read to its end
	}
	// No response: the network, or a connection cut in the middle of it.
	var send *smithyhttp.RequestSendError
	var decode *smithy.DeserializationError
	return errors.As(err, &send) || errors.As(err, &decode)
}

// Outage is a time in which object storage could not be used.
type Outage struct {
	Since time.Time // the first failure after the last success
	Err   error     // the last failure
	Ended time.Time // zero while it lasts
}

// Reason is the last failure in short, for people: what S3 answered, or what
// kept it from answering.
func (o Outage) Reason() string {
	var api smithy.APIError
	var op *net.OpError
	var unsigned *CredentialsError
	var refused *refusal
	switch {
	case errors.As(o.Err, &unsigned):
		return unsigned.Error()
	case errors.As(o.Err, &refused) && errors.As(o.Err, &api):
		return api.ErrorCode() + ": " + api.ErrorMessage() + " (" + refused.hint + ")"
	case errors.Is(o.Err, errForeign):
		return errForeign.Error()
	case errors.As(o.Err, &op):
		return op.Error()
	case errors.Is(o.Err, errNoAnswer), errors.Is(o.Err, context.DeadlineExceeded):
		return errNoAnswer.Error()
	case errors.As(o.Err, &api):
		return api.ErrorCode() + ": " + api.ErrorMessage()
	}
	return o.Err.Error()
}

type outage struct {
	mu     sync.Mutex
	now    *Outage
	past   Outage // see PastOutage
	warned bool   // a first retry is not worth a warning, a failed request is
}

// Outage returns the outage that goes on; false when the last request
// succeeded. It ends with the first request that succeeds: a Store that makes
// none does not notice.
func (s *Store) Outage() (Outage, bool) {
	s.outage.mu.Lock()
	defer s.outage.mu.Unlock()
	if s.outage.now == nil {
		return Outage{}, false
	}
	return *s.outage.now, true
}

// briefOutage is how long the retries of a request that succeeds in the end may take without counting as a past outage.
const briefOutage = time.Second

// PastOutage returns the last outage that has ended, or the zero value. It leaves out brief ones.
func (s *Store) PastOutage() Outage {
	s.outage.mu.Lock()
	defer s.outage.mu.Unlock()
	return s.outage.past
}

func (s *Store) outageGoesOn(err error, failed bool) {
	o := &s.outage
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.now == nil {
		o.now = &Outage{Since: time.Now()}
	}
	o.now.Err = err
	if failed && !o.warned {
		o.warned = true
		s.log.Warn("object storage is unavailable", "bucket", s.bucket, "since", o.now.Since, "err", err)
	}
}

func (s *Store) outageEnds() {
	o := &s.outage
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.now != nil && o.warned {
		s.log.Info("object storage is available again", "bucket", s.bucket, "away", time.Since(o.now.Since).Round(time.Millisecond))
	}
	if o.now != nil && (o.warned || time.Since(o.now.Since) > briefOutage) {
		o.past = *o.now
		o.past.Ended = time.Now()
	}
	o.now, o.warned = nil, false
}
