package source

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go"

	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

const (
	// stsLifetime is the default of STS, and the limit in its example policies.
	stsLifetime = 5 * time.Minute
	// stsRenewEvery leaves a token four minutes in which STS may be unavailable.
	stsRenewEvery = time.Minute
	stsRetryEvery = 5 * time.Second
	stsTimeout    = 20 * time.Second
)

// remedies are by the error codes of STS.
var remedies = map[string]string{
	"AccessDenied":                                   "allow sts:GetWebIdentityToken for this audience in the policy of the IAM role",
	"SessionDurationEscalationException":             "give the process credentials that are renewed at least five minutes before they expire",
	"OutboundWebIdentityFederationDisabledException": "run `aws iam enable-outbound-web-identity-federation` once for the account",
}

// STS gets the tokens of this process's IAM role from GetWebIdentityToken. It is safe for concurrent use.
type STS struct {
	request func(context.Context) (string, error)
	stop    func()

	mu    sync.Mutex
	token string
	err   error
}

// OpenSTS gets the first token, and renews it until Close. It uses the AWS SDK's default credentials and region.
func OpenSTS(ctx context.Context, audience string) (*STS, error) {
	loading, cancel := context.WithTimeout(ctx, stsTimeout)
	defer cancel()
	cfg, err := awsconfig.LoadDefaultConfig(loading, awsconfig.WithEC2IMDSRegion(), awsconfig.WithCredentialsCacheOptions(renewEarly))
	if err != nil {
		return nil, fmt.Errorf("cannot load the AWS configuration; outside EC2, set AWS_REGION: %w", err)
	}
	if cfg.Region == "" {
		return nil, errors.New("the AWS region is unknown: set AWS_REGION")
	}

	client := sts.NewFromConfig(cfg)
	return startSTS(ctx, func(ctx context.Context) (string, error) { return requestToken(ctx, client, audience) })
}

// renewEarly replaces the role's credentials while they still outlast a new token. STS refuses one that would outlast
// them, and the SDK would otherwise use them to their last second.
func renewEarly(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = stsLifetime + stsRenewEvery }

func startSTS(ctx context.Context, request func(context.Context) (string, error)) (*STS, error) {
	s := &STS{request: request}
	if err := s.renew(ctx); err != nil {
		return nil, err
	}

	ctx, cancel := context.WithCancel(ctx)
	var renewing sync.WaitGroup
	renewing.Go(func() { s.keepRenewing(ctx) })
	s.stop = func() {
		cancel()
		renewing.Wait()
	}
	return s, nil
}

func (s *STS) keepRenewing(ctx context.Context) {
	pause := stsRenewEvery
	for backoff.Sleep(ctx, pause) == nil {
		pause = stsRenewEvery
		if s.renew(ctx) != nil {
			pause = stsRetryEvery
		}
	}
}

func (s *STS) renew(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stsTimeout)
	defer cancel()
	token, err := s.request(ctx)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
	if err == nil {
		s.token = token
	}
	return err
}

func requestToken(ctx context.Context, client *sts.Client, audience string) (string, error) {
	out, err := client.GetWebIdentityToken(ctx, &sts.GetWebIdentityTokenInput{
		Audience:         []string{audience},
		SigningAlgorithm: aws.String("RS256"), // a node verifies it many times faster than ES384
		DurationSeconds:  aws.Int32(int32(stsLifetime.Seconds())),
	})
	if refusal, ok := errors.AsType[smithy.APIError](err); ok && remedies[refusal.ErrorCode()] != "" {
		return "", fmt.Errorf("STS issues no token: %s (%s): %s", refusal.ErrorCode(), refusal.ErrorMessage(), remedies[refusal.ErrorCode()])
	}
	if err != nil {
		return "", fmt.Errorf("STS issues no token: %w", err)
	}

	token := aws.ToString(out.WebIdentityToken)
	if _, err := idtoken.Parse(token); err != nil {
		return "", fmt.Errorf("the token from STS cannot be used: %w", err)
	}
	return token, nil
}

// Token returns the newest token. An error says why there is no newer one.
func (s *STS) Token() (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.token, s.err
}

// Close stops the renewals.
func (s *STS) Close() { s.stop() }
