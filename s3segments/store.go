package s3segments

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/lookup"
	"github.com/redoubtdb/redoubt/s3segments/storeurl"
)

const (
	// DefaultAttempts is Config.Attempts when it is not set. With the backoff
	// between them, they span some 3 seconds of quick failures.
	DefaultAttempts = 6
	// DefaultAttemptTimeout is Config.AttemptTimeout when it is not set.
	DefaultAttemptTimeout = 10 * time.Second

	// minRate, in bytes a second, is the slowest transfer that is waited for.
	minRate = 256 << 10

	// dialTimeout starts after the lookup. A connection that is too late for its attempt serves the next one.
	dialTimeout = 3 * time.Second
)

// Config says where a cluster's objects are and how to reach them.
type Config struct {
	// URL is s3://<bucket>/<prefix>, gs://<bucket>/<prefix> or azblob://<account>/<container>/<prefix>. The prefix may be empty.
	URL string
	// Cluster is the cluster's name; its objects are under <prefix>/<cluster>/.
	Cluster string
	// Endpoint is the URL of the service, or on Azure of the account. Empty: the cloud's public one.
	Endpoint string
	// Region is the bucket's region. Empty: as the SDK's default configuration
	// says, or us-east-1 with an Endpoint. Only S3 needs it.
	Region string
	// PathStyle puts the bucket, or on Azure the account, into the path instead of the host name.
	PathStyle bool
	// Encryption is what S3 is asked to encrypt objects with: AES256, aws:kms or aws:kms:dsse.
	// Empty: as the bucket says.
	Encryption string
	// KMSKey is the id or ARN of the key for aws:kms. Empty: the account's.
	KMSKey string
	// AccessKey and SecretKey take precedence over the environment's credentials. Azure and Google use only
	// SecretKey: the account's key, or a service account's key in JSON.
	AccessKey, SecretKey string
	// Profile names a profile in AWS's shared files, which then takes precedence over credentials in the environment.
	Profile string
	// KeyFile has a key for Google or Azure, which takes precedence over credentials in the environment.
	KeyFile string
	// Anonymous sends no credentials.
	Anonymous bool

	// BeforeDelete is asked in each attempt to delete objects, and its error ends the deletion. Nil: all may go out.
	// A request may be delayed after that, so its effect is limited first:
	//   - For S3, it is signed. Services refuse requests that are dated much more than 15 minutes before.
	//   - For Google and Azure, whose tokens last for hours, it names the version that the object has by then.
	BeforeDelete func(context.Context) error

	// Attempts is how often a request is tried before its error is returned.
	Attempts int
	// AttemptTimeout bounds one attempt, apart from the time its bytes take.
	AttemptTimeout time.Duration
	// DialTLS makes the connections to an https Endpoint, but those through a
	// proxy. Nil: they are checked against the system's authorities.
	DialTLS func(ctx context.Context, network, addr string) (net.Conn, error)
	// Transport is what requests go through. Nil: one of the Store's own.
	Transport http.RoundTripper
	// Logger is told of retries at debug level and of outages. Nil: nothing.
	Logger *slog.Logger
	// OnRetry is called before a request is tried again, with the time since its first attempt began, and the last
	// failure, which names the bucket. It must not block. Nil: nothing.
	OnRetry func(waited time.Duration, err error)
	// Metrics observes requests and seals. Nil: nothing.
	Metrics Observer
}

// Observer is told what happens, for metrics. It must not block.
type Observer interface {
	// Request: one attempt at an S3 operation took d. err is nil, or why it
	// failed; that an object is or is not there counts as success.
	Request(op string, d time.Duration, err error)
	// Sealed: a segment was uploaded and the head trimmed, in d.
	Sealed(entries uint64, bytes int64, d time.Duration)
}

type noObserver struct{}

func (noObserver) Request(string, time.Duration, error) {}
func (noObserver) Sealed(uint64, int64, time.Duration)  {}

// Store is one cluster's objects in a bucket. Keys are relative to the cluster's
// prefix. Every method retries what may pass, with backoff and jitter, up to
// Config.Attempts times. It is safe for concurrent use.
type Store struct {
	backend backend
	root    string // the bucket's URL
	http    *http.Client
	bucket  string
	prefix  string // ends with a slash, or is empty
	cluster string

	keys *keychain // nil unless S3's credentials come from the environment

	conditions atomic.Bool // the service was seen to do conditional writes

	beforeDelete func(context.Context) error

	attempts int
	timeout  time.Duration
	backoff  retryDelay
	log      *slog.Logger
	onRetry  func(time.Duration, error) // may be nil
	metrics  Observer
	traffic  *traffic
	outage   outage
	suspects suspects
}

// OpenStore prepares a Store. It makes no request to S3, so it works while
// S3 is away; Check makes one. Errors: ErrConfig, and those of the SDK's
// default configuration.
func OpenStore(ctx context.Context, c Config) (*Store, error) {
	location, prefix, err := parseURL(c.URL)
	if err = cmp.Or(err, c.CheckOptions()); err != nil {
		return nil, err
	}
	if c.Cluster != "" {
		prefix += c.Cluster + "/"
	}
	s := &Store{
		root:         location.Root(),
		bucket:       location.Bucket,
		prefix:       prefix,
		cluster:      c.Cluster,
		beforeDelete: c.BeforeDelete,
		attempts:     c.Attempts,
		timeout:      c.AttemptTimeout,
		log:          c.Logger,
		onRetry:      c.OnRetry,
		metrics:      c.Metrics,
		traffic:      new(traffic),
	}
	if s.attempts <= 0 {
		s.attempts = DefaultAttempts
	}
	if s.timeout <= 0 {
		s.timeout = DefaultAttemptTimeout
	}
	if s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	if s.metrics == nil {
		s.metrics = noObserver{}
	}
	s.http = &http.Client{
		Transport: transport(c, lookup.System),
		// A redirect is for the signer to follow, not for the HTTP client.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	switch location.Service {
	case storeurl.Google:
		s.backend = newGoogleBackend(c, location, s.http)
	case storeurl.Azure:
		s.backend = newAzureBackend(c, location, s.http)
	default:
		b, err := newS3Backend(ctx, c, location.Bucket, s.http)
		if err != nil {
			return nil, err
		}
		s.backend, s.keys = b, b.keys
	}
	return s, nil
}

// parseURL also returns the prefix, with a trailing slash.
func parseURL(raw string) (l storeurl.Location, prefix string, err error) {
	if l, err = storeurl.Parse(raw); err != nil {
		return l, "", fmt.Errorf("%w: %w", ErrConfig, err)
	}
	return l, strings.TrimPrefix(l.Path+"/", "/"), nil
}

func transport(c Config, names *lookup.Resolver) http.RoundTripper {
	if c.Transport != nil {
		return c.Transport
	}
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.DialContext = lookup.Dialer{Timeout: dialTimeout, KeepAlive: 30 * time.Second, Resolver: names}.DialContext
	t.DialTLSContext = c.DialTLS
	if storeurl.ServiceOf(c.URL) != storeurl.S3 { // with HTTP/2, every retry would use the same dead connection
		t.Protocols, t.TLSClientConfig, t.TLSNextProto = new(http.Protocols), nil, nil
		t.Protocols.SetHTTP1(true)
	}
	t.ResponseHeaderTimeout = 0 // an attempt's own timeout knows how many bytes go out first
	t.MaxConnsPerHost = MaxConnections(openFileLimit())
	t.MaxIdleConns, t.MaxIdleConnsPerHost = t.MaxConnsPerHost, t.MaxConnsPerHost
	return t
}

// Close lets go of idle connections. Calls under way go on.
func (s *Store) Close() { s.http.CloseIdleConnections() }

// Check asks the service whether the bucket is there and may be used.
func (s *Store) Check(ctx context.Context) error {
	return s.do(ctx, "HeadBucket", s.bucket, 0, func(ctx context.Context, _ *attempt) error {
		err := s.backend.check(ctx)
		if IsNoBucket(err) {
			return fmt.Errorf("bucket does not exist: %w", err)
		}
		return err
	})
}

// Cluster returns the name of the cluster.
func (s *Store) Cluster() string { return s.cluster }

// URL names an object in the form of Config.URL, such as s3://bucket/key.
func (s *Store) URL(key string) string { return s.root + s.prefix + key }

// transferTime is how long n bytes may take.
func transferTime(n int64) time.Duration {
	return time.Duration(max(n, 0)/minRate) * time.Second
}
