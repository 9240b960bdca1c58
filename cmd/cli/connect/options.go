package connect

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdmember"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdpick"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/net/lookup"
	"github.com/redoubtdb/redoubt/internal/telemetry/certexpiry"
	"github.com/redoubtdb/redoubt/s3segments"
)

const (
	etcdDialTimeout = 5 * time.Second
	// etcdProbe is how long etcd's members may take to show their certificates.
	etcdProbe = 5 * time.Second
	// A member that has gone silent is noticed after etcdPing and
	// etcdPingTimeout; gRPC takes no less than 10 s for the first. Only
	// members with a request under way are pinged: etcd hangs up on other pings.
	etcdPing        = 10 * time.Second
	etcdPingTimeout = 3 * time.Second
)

// ReachTimeout is how long a command waits for etcd's first answer.
const ReachTimeout = 5 * time.Second

// Options specifies how to reach a cluster's etcd and object storage.
type Options struct {
	Cluster   string
	Etcd      []string
	EtcdCA    string
	EtcdCert  string
	EtcdKey   string
	Store     string
	Endpoint  string
	PathStyle bool
	StoreCA   string
	Region    string

	EtcdMembersFile string       // "": only the URLs in Etcd are used
	EtcdLog         *slog.Logger // for changes of etcd's members; may be nil

	Encryption, KMSKey string // server-side encryption of objects

	AccessKey, SecretKey string // of a dev; else the SDK's default chain

	BeforeDelete func(context.Context) error // see s3segments.Config; may be nil
	OnRetry      func(time.Duration, error)  // see s3segments.Config; may be nil
}

// Fields maps setting names to the fields that store them.
func (c *Options) Fields() config.Fields {
	return config.Fields{
		"cluster": &c.Cluster, "etcd": &c.Etcd, "etcd-ca": &c.EtcdCA, "etcd-cert": &c.EtcdCert, "etcd-key": &c.EtcdKey,
		"store": &c.Store, "store-endpoint": &c.Endpoint, "store-path-style": &c.PathStyle, "store-ca": &c.StoreCA,
		"store-encryption": &c.Encryption, "store-kms-key": &c.KMSKey, "region": &c.Region, "etcd-members-file": &c.EtcdMembersFile,
	}
}

// AddFlags adds --cluster and the flags of AddBackendFlags.
func (c *Options) AddFlags(set *pflag.FlagSet) {
	flags.AddSettings(set, c.Fields(), "cluster")
	c.AddBackendFlags(set)
}

// AddBackendFlags adds the flags for etcd and object storage.
func (c *Options) AddBackendFlags(set *pflag.FlagSet) {
	c.AddEtcdFlags(set)
	c.AddStoreFlags(set)
}

// AddStoreFlags adds the flags for object storage.
func (c *Options) AddStoreFlags(set *pflag.FlagSet) {
	flags.AddSettings(set, c.Fields(), "store", "store-endpoint", "store-path-style", "store-ca", "store-encryption", "store-kms-key", "region")
}

// AddEtcdFlags adds the flags for etcd.
func (c *Options) AddEtcdFlags(set *pflag.FlagSet) {
	flags.AddSettings(set, c.Fields(), "etcd", "etcd-ca", "etcd-cert", "etcd-key", "etcd-members-file")
}

// Check validates the flags that are set. Missing reports those that are not.
func (c *Options) Check(cmd *cobra.Command) error {
	if (c.EtcdCert == "") != (c.EtcdKey == "") {
		return usage.Errorf(cmd, "--etcd-cert and --etcd-key go together")
	}
	if !slices.Contains([]string{"", "AES256", "aws:kms", "aws:kms:dsse"}, c.Encryption) {
		return usage.Errorf(cmd, "--store-encryption must be AES256, aws:kms or aws:kms:dsse, not %q", c.Encryption)
	}
	if c.KMSKey != "" && !strings.HasPrefix(c.Encryption, "aws:kms") {
		return usage.Errorf(cmd, "--store-kms-key needs --store-encryption aws:kms")
	}
	_, host, isURL := strings.Cut(c.Endpoint, "://")
	if c.Endpoint != "" && !isURL {
		return usage.Errorf(cmd, "--store-endpoint must begin with https:// or http://, as in https://%s", c.Endpoint)
	}
	if strings.Contains(host, "::") && !strings.Contains(host, "[") {
		return usage.Errorf(cmd, "--store-endpoint needs an IPv6 address in brackets, as in http://[fd00::5]:9000")
	}
	if c.Cluster != "" {
		if err := etcdfence.CheckName(c.Cluster); err != nil {
			return usage.Errorf(cmd, "--cluster: %w", err)
		}
	}
	for _, e := range c.Etcd {
		u, err := url.Parse(e)
		socket := strings.HasPrefix(e, "unix:///")
		if err != nil || !socket && (u.Host == "" || u.Scheme != "http" && u.Scheme != "https") {
			return usage.Errorf(cmd, "--etcd: %q is not a URL such as http://10.0.0.1:2379 or unix:///path/of/socket", e)
		}
		if u.Scheme != "https" && c.EtcdCA+c.EtcdCert != "" {
			return usage.Errorf(cmd, "--etcd: %q must begin with https when --etcd-ca or --etcd-cert is given", e)
		}
		if (u.Scheme == "https") != c.etcdOverTLS() {
			return usage.Errorf(cmd, "--etcd: the URLs must all begin with http, or all with https")
		}
		if u.Port() == "" && !socket {
			return usage.Errorf(cmd, "--etcd: %q has no port; etcd's default is 2379", e)
		}
	}
	return nil
}

// Missing returns the required flags that have no value.
func (c *Options) Missing(needEtcd, needStore bool) []string {
	var names []string
	if c.Cluster == "" {
		names = append(names, "--cluster")
	}
	if needEtcd && len(c.Etcd) == 0 {
		names = append(names, "--etcd")
	}
	if needStore && c.Store == "" {
		names = append(names, "--store")
	}
	return names
}

// DialEtcd returns a client without waiting for a connection. With TLS, it first checks that the certificates are
// accepted, because the client would retry a failed handshake forever.
//
// It does wait for the lookup of a member's name, which a silent name server makes longer than ReachTimeout.
func (c *Options) DialEtcd(ctx context.Context) (*clientv3.Client, error) {
	lookup.System.AwaitAny(ctx, hostsOf(c.EtcdURLs()))
	cfg := clientv3.Config{
		Endpoints: c.Etcd, DialTimeout: etcdDialTimeout, DialKeepAliveTime: etcdPing, DialKeepAliveTimeout: etcdPingTimeout,
		Logger: zap.NewNop(), DialOptions: etcdpick.DialOptions(),
	}
	if c.etcdOverTLS() {
		if err := c.probeEtcd(ctx); err != nil {
			return nil, err
		}
		cfg.DialOptions = append(cfg.DialOptions, grpc.WithTransportCredentials(c.EtcdTLS().Credentials()))
	}
	cli, err := c.newEtcdClient(cfg)
	if err != nil {
		return nil, fmt.Errorf("connect to etcd: %w", err)
	}
	return cli, nil
}

// hostsOf returns the hosts of etcd's URLs, apart from Unix sockets.
func hostsOf(urls []string) (hosts []string) {
	for _, raw := range urls {
		u, err := url.Parse(raw)
		if err == nil && (u.Scheme == "http" || u.Scheme == "https") {
			hosts = append(hosts, u.Hostname())
		}
	}
	return hosts
}

func (c *Options) newEtcdClient(cfg clientv3.Config) (*clientv3.Client, error) {
	if c.EtcdMembersFile == "" {
		return etcdset.New(cfg)
	}
	cli, err := etcdmember.Follow(cfg, c.EtcdMembersFile, c.EtcdLog)
	if err != nil {
		return nil, fmt.Errorf("--etcd-members-file: %w", err)
	}
	etcdset.Enable(cli, etcdset.Dial(cfg))
	return cli, nil
}

// EtcdURLs returns the URLs that a new client starts with: those of the members file, or else those of --etcd.
func (c *Options) EtcdURLs() []string {
	if c.EtcdMembersFile == "" {
		return c.Etcd
	}
	urls, _ := etcdmember.Initial(c.EtcdMembersFile, c.Etcd) // DialEtcd reports the error
	return urls
}

// CertificateMetrics returns the expiry metrics of the files for etcd and object storage, and of more.
func (c *Options) CertificateMetrics(more ...certexpiry.Source) prometheus.Collector {
	return certexpiry.Collector(append([]certexpiry.Source{
		certexpiry.CAFile("etcd-ca", c.EtcdCA), certexpiry.File("etcd-cert", c.EtcdCert), certexpiry.CAFile("store-ca", c.StoreTLS().CAFile),
	}, more...)...)
}

// EtcdTLS returns the TLS files for etcd, which are read again for each connection.
func (c *Options) EtcdTLS() tlsfiles.Client {
	return tlsfiles.Client{CAFile: c.EtcdCA, CertFile: c.EtcdCert, KeyFile: c.EtcdKey, CAFlag: "--etcd-ca", CertFlag: "--etcd-cert"}
}

// StoreTLS returns the TLS files for object storage.
func (c *Options) StoreTLS() tlsfiles.Client {
	return StoreTrust(c.Store, c.StoreCA, "--store-ca")
}

// etcdOverTLS reports whether etcd's URLs use TLS. Check ensures that they agree.
func (c *Options) etcdOverTLS() bool {
	return len(c.Etcd) > 0 && strings.HasPrefix(c.Etcd[0], "https:")
}

// probeEtcd returns an error if every reachable member rejects the client certificate or presents an untrusted one.
func (c *Options) probeEtcd(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, etcdProbe)
	defer cancel()
	files, urls := c.EtcdTLS(), c.EtcdURLs()
	errs := make([]error, len(urls))
	var wg sync.WaitGroup
	for i, e := range urls {
		u, err := url.Parse(e)
		if err != nil {
			return err
		}
		wg.Go(func() {
			if errs[i] = files.Probe(ctx, u.Host); errs[i] == nil {
				cancel() // do not wait for a dead member
			}
		})
	}
	wg.Wait()
	var refused error
	for i, err := range errs {
		switch {
		case err == nil:
			return nil
		case errors.Is(err, tlsfiles.ErrSettings):
			return err
		case refused == nil && files.Refused(err):
			refused = fmt.Errorf("etcd at %s: %w", urls[i], err)
		}
	}
	return refused
}

// PlaintextHint returns advice to append to an error if a member with a plaintext URL serves TLS, or else "".
func (c *Options) PlaintextHint(ctx context.Context) string {
	if c.etcdOverTLS() {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, etcdProbe)
	defer cancel()
	for _, e := range c.Etcd {
		if !strings.HasPrefix(e, "http://") {
			continue
		}
		// What is shown is not trusted, only that something is.
		d := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}}
		if nc, err := d.DialContext(ctx, "tcp", strings.TrimPrefix(e, "http://")); err == nil {
			nc.Close()
			return "; " + e + " uses TLS, so its URL begins with https://"
		}
	}
	return ""
}

// OpenStore returns a client of the object storage. m may be nil.
func (c *Options) OpenStore(ctx context.Context, log *slog.Logger, m s3segments.Observer) (*s3segments.Store, error) {
	access, secret := c.AccessKey, c.SecretKey
	if access == "" {
		var err error
		if access, secret, err = dev.ParentKeys(); err != nil {
			return nil, err
		}
	}
	return s3segments.OpenStore(ctx, s3segments.Config{
		URL: c.Store, Cluster: c.Cluster, Endpoint: c.Endpoint, Region: c.Region, PathStyle: c.PathStyle,
		AccessKey: access, SecretKey: secret, DialTLS: c.StoreTLS().Dial, Logger: log, Metrics: m,
		Encryption: c.Encryption, KMSKey: c.KMSKey, BeforeDelete: c.BeforeDelete, OnRetry: c.OnRetry,
	})
}

// CloseEtcd closes a client, and ignores the cancellation that closing causes.
func CloseEtcd(cli *clientv3.Client) error {
	if err := cli.Close(); err != nil && !errors.Is(err, context.Canceled) {
		return fmt.Errorf("close etcd client: %w", err)
	}
	return nil
}

// Args returns the flags with which a child process reaches the same cluster.
func (c *Options) Args() []string {
	args := []string{"--cluster=" + c.Cluster, "--etcd=" + strings.Join(c.Etcd, ","), "--store=" + c.Store}
	for _, f := range [][2]string{
		{"etcd-ca", c.EtcdCA}, {"etcd-cert", c.EtcdCert}, {"etcd-key", c.EtcdKey}, {"etcd-members-file", c.EtcdMembersFile},
		{"store-endpoint", c.Endpoint}, {"store-ca", c.StoreCA}, {"region", c.Region},
		{"store-encryption", c.Encryption}, {"store-kms-key", c.KMSKey},
	} {
		if f[1] != "" {
			args = append(args, "--"+f[0]+"="+f[1])
		}
	}
	if c.PathStyle {
		args = append(args, "--store-path-style")
	}
	return args
}
