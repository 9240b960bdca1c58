package s3segments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/redoubtdb/redoubt/s3segments/cloudauth"
)

// CredentialsError says why there are no credentials to sign a request with, which was
// therefore not sent. The cause cannot be unwrapped: it may be the answer of another service,
// of a container's credentials, an instance's metadata, STS or SSO, and its "404 Not
// Found" says nothing of an object.
type CredentialsError struct {
	cause error
}

func (e *CredentialsError) Error() string {
	text := "no credentials: " + e.cause.Error()

	// The instance's role is the last source of the SDK's chain, whose error names no other.
	op, ok := errors.AsType[*smithy.OperationError](e.cause)
	if ok && op.ServiceID == "ec2imds" {
		text += " (without an instance role, set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY)"
	}
	return text
}

// passes reports whether asking again may help: it does when a service was asked,
// whatever it said, and not when there was none to ask.
func (e *CredentialsError) passes() bool {
	var api smithy.APIError
	var send *smithyhttp.RequestSendError
	return errors.As(e.cause, &api) || errors.As(e.cause, &send) || response(e.cause) != nil || errors.Is(e.cause, cloudauth.ErrNoToken)
}

// renewAfter is how long credentials that S3 refuses are kept before their source is
// asked for others, which may be a program or a service, and how long that may take.
const renewAfter = 10 * time.Second

// keychain hands out the credentials of the SDK's default chain. The SDK alone reads files
// once, and asks a program that names no end of its credentials once. Here the chain is made
// anew when a file has changed, and when S3 refuses what it gave.
type keychain struct {
	make func(context.Context) (aws.CredentialsProvider, error)

	mu       sync.Mutex
	chain    aws.CredentialsProvider
	files    string    // as they were when it was made, see filesState
	made     time.Time // also when another one came to nothing
	renewing bool
	broken   error  // why another one came to nothing
	source   string // of the last credentials
}

// Retrieve implements aws.CredentialsProvider. Its errors are CredentialsErrors.
func (k *keychain) Retrieve(ctx context.Context) (aws.Credentials, error) {
	if k.filesChanged() {
		k.renew(ctx)
	}
	k.mu.Lock()
	chain := k.chain
	k.mu.Unlock()
	c, err := chain.Retrieve(ctx)
	if err != nil {
		return c, &CredentialsError{cause: err}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.source = c.Source
	return c, nil
}

func (k *keychain) filesChanged() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.files != filesState()
}

// renew makes the chain anew. The one before stays when that has no credentials, as with a
// file that is half written, and is used by others in the meantime.
func (k *keychain) renew(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, renewAfter)
	defer cancel()
	k.mu.Lock()
	if k.renewing {
		k.mu.Unlock()
		return
	}
	k.renewing, k.files = true, filesState()
	k.mu.Unlock()
	chain, err := k.make(ctx)
	if err == nil {
		_, err = chain.Retrieve(ctx)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.renewing, k.made, k.broken = false, time.Now(), err
	if err == nil {
		k.chain = chain
	}
}

// refused is told that S3 has refused the credentials of a request that began at start, or
// that there were none, and reports whether there may be others by now.
func (k *keychain) refused(ctx context.Context, start time.Time) bool {
	k.mu.Lock()
	due := time.Since(k.made) >= renewAfter
	k.mu.Unlock()
	if due {
		k.renew(ctx)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.renewing || k.made.After(start)
}

// explain adds to S3's refusal where the credentials are from, and what to do.
func (k *keychain) explain(err error) error {
	if !isRefusal(err) {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	hint := renewalHint(k.source)
	if k.broken != nil {
		hint += "; the last attempt to reload them failed: " + k.broken.Error()
	}
	return &refusal{cause: err, hint: hint}
}

// renewalHint is how to replace credentials, by the name that the SDK gives their source.
func renewalHint(source string) string {
	if file, ok := strings.CutPrefix(source, "SharedConfigCredentials: "); ok {
		return "the credentials are from " + file + ": store credentials with access to the bucket there, they take effect immediately"
	}
	if source == awsconfig.CredentialsSourceName {
		return "the credentials are from AWS_ACCESS_KEY_ID: restart with credentials that have access to the bucket, " +
			"or unset it and use ~/.aws/credentials, where they can be rotated without a restart"
	}
	return fmt.Sprintf("the credentials are from %s, which is queried for new ones every %v", source, renewAfter)
}

// refusal is S3's answer that these credentials may not do this.
type refusal struct {
	cause error
	hint  string
}

func (e *refusal) Error() string { return e.cause.Error() + " (" + e.hint + ")" }
func (e *refusal) Unwrap() error { return e.cause }

// refusals are S3's codes for credentials that do not hold, where the status is not 403.
// A HEAD is answered with the status alone.
var refusals = []string{"ExpiredToken", "ExpiredTokenException", "InvalidToken", "TokenRefreshRequired", "AccessDenied", "BadRequest"}

// isRefusal reports an answer of S3 that may be another with other credentials.
func isRefusal(err error) bool {
	var api smithy.APIError
	if !errors.As(err, &api) || errors.Is(err, errForeign) {
		return false
	}
	r := response(err)
	return slices.Contains(refusals, api.ErrorCode()) ||
		r != nil && (r.StatusCode == http.StatusForbidden || r.StatusCode == http.StatusUnauthorized)
}

// Unauthorized reports whether a request had no credentials, or the service has refused them.
func Unauthorized(err error) bool {
	_, unsigned := errors.AsType[*CredentialsError](err)
	return unsigned || isRefusal(err)
}

// filesState tells whether a file of the SDK's has changed.
func filesState() string {
	var state strings.Builder
	for _, path := range []string{
		cmp.Or(os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), awsconfig.DefaultSharedCredentialsFilename()),
		cmp.Or(os.Getenv("AWS_CONFIG_FILE"), awsconfig.DefaultSharedConfigFilename()),
	} {
		if info, err := os.Stat(path); err == nil {
			fmt.Fprintln(&state, path, info.Size(), info.ModTime().UnixNano())
		}
	}
	return state.String()
}
