package s3segments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/aws/smithy-go"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
)

// A store that verifies its own checksums never delivers wrong bytes. MinIO answers 503 or cuts the body short, exactly as
// in an outage. Only a comparison with another object, the witness, tells the two apart.

const (
	opGet  = "GetObject"
	opHead = "HeadObject"

	// comparisons is how often a read must fail again between two successful reads of the witness.
	comparisons = 2
	// Of witnessesListed objects, the smallest witnessesTried are tried. Lifecycle rules rarely archive small ones.
	witnessesListed = 16
	witnessesTried  = 3
	// maxSuspects bounds the memory of suspects. A read that is forgotten only takes longer to fail.
	maxSuspects = 4096
)

// objectRead identifies a request for an object or a part of it.
type objectRead struct {
	op, key string
	part    byteRange
}

// suspects are the reads whose last result was ErrUnreadable.
type suspects struct {
	mu    sync.Mutex
	reads map[objectRead]bool
}

func (s *suspects) has(r objectRead) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reads[r]
}

func (s *suspects) set(r objectRead, unreadable bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !unreadable {
		delete(s.reads, r)
		return
	}
	if s.reads == nil || len(s.reads) >= maxSuspects {
		s.reads = map[objectRead]bool{}
	}
	s.reads[r] = true
}

// read is do for a request that reads one object. Error: *UnreadableError, which is no Outage.
func (s *Store) read(ctx context.Context, r objectRead, f attemptFunc) error {
	single := request{op: r.op, what: r.key, attempts: 1, probe: true, try: f}
	first := single // a suspect is checked repeatedly, and must not look like an outage each time
	if !s.suspects.has(r) {
		first.attempts, first.probe = s.attempts, false
	}
	failed, err := s.retry(ctx, first)
	unreadable := isArchived(err)
	if failed && mayBeOfObject(err) {
		witness := s.findWitness(ctx, r)
		unreadable = witness != ""
		for n := 1; n <= comparisons && unreadable; n++ {
			if cause := backoff.Sleep(ctx, s.backoff.after(n)); cause != nil {
				return errors.Join(cause, err)
			}
			failed, err = s.retry(ctx, single)
			unreadable = failed && mayBeOfObject(err) && s.delivers(ctx, r.op, witness)
		}
	}
	s.suspects.set(r, unreadable)
	switch {
	case unreadable:
		return &UnreadableError{Key: r.key, Reason: unreadableReason(err), Err: err}
	case failed && ctx.Err() != nil:
		return errors.Join(context.Cause(ctx), err)
	case failed:
		s.outageGoesOn(errors.Unwrap(err), true)
	}
	return err
}

func hasCode(err error, code string) bool {
	api, ok := errors.AsType[smithy.APIError](err)
	return ok && api.ErrorCode() == code
}

// IsNoBucket reports whether the store has answered that the bucket does not exist.
func IsNoBucket(err error) bool { return hasCode(err, "NoSuchBucket") }

// isArchived reports that the store itself says that the object is in an archive class, which needs no witness.
func isArchived(err error) bool { return hasCode(err, "InvalidObjectState") }

// mayBeOfObject is false for a request that has not reached the bucket, and for a slow transfer, on which a small
// witness says nothing.
func mayBeOfObject(err error) bool {
	_, unsigned := errors.AsType[*CredentialsError](err)
	op, ofNetwork := errors.AsType[*net.OpError](err)
	unreached := unsigned || ofNetwork && op.Op == "dial" || errors.Is(err, errForeign) || IsNoBucket(err)
	slow := errors.Is(err, errNoAnswer) && errors.Is(err, errBody)
	return !unreached && !slow
}

func unreadableReason(err error) string {
	api, answered := errors.AsType[smithy.APIError](err)
	switch r := response(err); {
	case isArchived(err):
		return "it is in an archive storage class (InvalidObjectState)"
	case answered && r != nil:
		return fmt.Sprintf("the store answers %d %s", r.StatusCode, api.ErrorCode())
	case r != nil && r.StatusCode/100 != 2: // the error's own body may be cut short
		return fmt.Sprintf("the store answers %d", r.StatusCode)
	case errors.Is(err, errBody):
		return "the store cuts the download short"
	}
	return "the store gives no valid response"
}

// findWitness returns another object that the store delivers, or "". It prefers the folder that begins with the owner
// records, which every reader may read and no clean-up deletes.
func (s *Store) findWitness(ctx context.Context, r objectRead) string {
	for _, prefix := range []string{bucketkeys.Shards, ""} {
		var others []ObjectInfo
		listed := s.probe(ctx, "ListObjectsV2", prefix, func(ctx context.Context, _ *attempt) error {
			p, err := s.backend.list(ctx, listQuery{prefix: s.prefix + prefix, limit: witnessesListed})
			for _, o := range p.objects {
				if o.Key = strings.TrimPrefix(o.Key, s.prefix); o.Key != r.key && o.Size > 0 {
					others = append(others, o)
				}
			}
			return err
		})
		slices.SortStableFunc(others, func(a, b ObjectInfo) int { return cmp.Compare(a.Size, b.Size) })
		for _, o := range others[:min(len(others), witnessesTried)] {
			if s.delivers(ctx, r.op, o.Key) {
				return o.Key
			}
		}
		if !listed || len(others) >= witnessesTried {
			break
		}
	}
	return ""
}

// delivers reports whether an operation works on an object. If so, the store has no outage.
func (s *Store) delivers(ctx context.Context, op, key string) bool {
	ok := s.probe(ctx, op, key, func(ctx context.Context, a *attempt) error {
		if op == opHead {
			_, err := s.backend.head(ctx, s.prefix+key)
			return err
		}
		d, err := s.open(ctx, a, key, byteRange{0, 1024})
		if err != nil {
			return err
		}
		defer d.body.Close() // only read from
		_, err = readBody(d.body, d.length, nil)
		return err
	})
	if ok {
		s.outageEnds()
	}
	return ok
}

// probe reports whether a single attempt succeeds.
func (s *Store) probe(ctx context.Context, op, what string, f attemptFunc) bool {
	_, err := s.retry(ctx, request{op: op, what: what, attempts: 1, probe: true, try: f})
	return err == nil
}
