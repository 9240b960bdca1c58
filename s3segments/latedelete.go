package s3segments

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// expiredAge is the age of a signature that S3 must refuse.
const expiredAge = 20 * time.Minute

// CheckLateDelete sends a deletion that the service must refuse, because Config.BeforeDelete relies on that. key is a
// scratch object, which it may write again. It fails only without an answer: the caller checks that the object remains.
func (s *Store) CheckLateDelete(ctx context.Context, key string) error {
	send, err := s.prepareLateDelete(ctx, key)
	if err != nil {
		return err
	}
	_, err = s.retry(ctx, request{op: "DeleteObjects", what: key, attempts: s.attempts, probe: true, try: func(ctx context.Context, _ *attempt) error {
		err := send(ctx)
		if errors.Is(err, ErrExists) || saidByS3(err) && (isRefusal(err) || hasStatus(err, http.StatusBadRequest)) {
			return nil
		}
		return err
	}})
	return err
}

func (s *Store) prepareLateDelete(ctx context.Context, key string) (send func(context.Context) error, _ error) {
	if b, ok := s.backend.(*s3Backend); ok {
		late := *b
		late.cli = s3.New(b.cli.Options(), func(o *s3.Options) { o.HTTPSignerV4, o.AuthSchemes = backdated{o.HTTPSignerV4}, nil })
		return func(ctx context.Context) error {
			return late.remove(ctx, &deletion{targets: []target{{key: s.prefix + key}}})
		}, nil
	}
	old, err := s.Head(ctx, key)
	if err != nil {
		return nil, err
	}
	body, err := s.Get(ctx, key)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) error {
			return s.backend.(versioned).removeVersion(ctx, s.prefix+key, old.ETag)
		},
		s.Put(ctx, key, body, PutOptions{Metadata: old.Metadata})
}

type backdated struct{ s3.HTTPSignerV4 }

func (b backdated) SignHTTP(ctx context.Context, c aws.Credentials, r *http.Request, hash, service, region string, at time.Time, options ...func(*v4.SignerOptions)) error {
	return b.HTTPSignerV4.SignHTTP(ctx, c, r, hash, service, region, at.Add(-expiredAge), options...)
}
