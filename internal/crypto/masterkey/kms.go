package masterkey

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/arn"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/kms"
	"github.com/aws/smithy-go"
)

const (
	kmsPrefix = "awskms:"
	// kmsTimeout bounds a call with the SDK's retries.
	kmsTimeout = 15 * time.Second
)

// kmsKey is a symmetric key of AWS KMS. Credentials and AWS_ENDPOINT_URL_KMS are the SDK's to find.
type kmsKey struct{ arn arn.ARN }

func openKMS(name string) ([]key, error) {
	a, err := arn.Parse(name)
	// An alias can be pointed to another key, which would not unwrap what is stored.
	if err != nil || a.Service != "kms" || a.Region == "" || !strings.HasPrefix(a.Resource, "key/") {
		return nil, fmt.Errorf("%q is not of the form arn:aws:kms:REGION:ACCOUNT:key/ID; `aws kms describe-key` shows the ARN for an alias or a key ID", name)
	}
	return []key{kmsKey{a}}, nil
}

func (k kmsKey) id() string { return kmsPrefix + k.arn.String() }

// opens: a multi-Region key is the same in each of its regions.
func (k kmsKey) opens(id string) bool { return Same(k.id(), id) }

func (k kmsKey) wrap(ctx context.Context, secret []byte, bound map[string]string) ([]byte, error) {
	return k.call(ctx, func(ctx context.Context, c *kms.Client) ([]byte, error) {
		out, err := c.Encrypt(ctx, &kms.EncryptInput{KeyId: aws.String(k.arn.String()), Plaintext: secret, EncryptionContext: bound})
		if err != nil {
			return nil, err
		}
		return out.CiphertextBlob, nil
	})
}

func (k kmsKey) unwrap(ctx context.Context, blob []byte, bound map[string]string) ([]byte, error) {
	return k.call(ctx, func(ctx context.Context, c *kms.Client) ([]byte, error) {
		out, err := c.Decrypt(ctx, &kms.DecryptInput{KeyId: aws.String(k.arn.String()), CiphertextBlob: blob, EncryptionContext: bound})
		if err != nil {
			return nil, err
		}
		return out.Plaintext, nil
	})
}

// remedies are what to do about KMS's refusals.
var remedies = map[string]string{
	"AccessDeniedException":      "allow kms:Encrypt and kms:Decrypt in the key policy and in the policy of this machine's IAM role",
	"DisabledException":          "enable it with `aws kms enable-key`",
	"KMSInvalidStateException":   "if the key is pending deletion, run `aws kms cancel-key-deletion` to save the data",
	"NotFoundException":          "check the ARN; data wrapped by a deleted key is lost",
	"InvalidKeyUsageException":   "use a symmetric key with key usage ENCRYPT_DECRYPT",
	"InvalidCiphertextException": "the wrapped secret is damaged, or was copied from elsewhere",
	"IncorrectKeyException":      "the secret was wrapped by a different key",
}

// call asks KMS with a client of its own: calls are rare, and credentials may have been renewed since the last.
func (k kmsKey) call(ctx context.Context, ask func(context.Context, *kms.Client) ([]byte, error)) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, kmsTimeout)
	defer cancel()
	cfg, err := awsconfig.LoadDefaultConfig(ctx, awsconfig.WithRegion(k.arn.Region))
	if err != nil {
		return nil, fmt.Errorf("load AWS configuration for %s: %w", k.id(), err)
	}
	b, err := ask(ctx, kms.NewFromConfig(cfg))
	var api smithy.APIError
	switch {
	case err == nil:
		return b, nil
	case errors.As(err, &api) && remedies[api.ErrorCode()] != "":
		return nil, fmt.Errorf("%w: %s: %s (%s): %s", ErrRefused, k.id(), api.ErrorCode(), api.ErrorMessage(), remedies[api.ErrorCode()])
	}
	return nil, fmt.Errorf("KMS is unavailable for %s: %w", k.id(), err)
}
