package connect

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/usage"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/app/dev"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdpick"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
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

// Options is how a cluster's etcd and object storage are reached.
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

	Encryption, KMSKey string // of objects

	AccessKey, SecretKey string // of a dev; else the SDK's default chain

	BeforeDelete func(context.Context) error // see s3segments.Config; may be nil
}

func (c *Options) AddFlags(set *pflag.FlagSet) {
	flags.AddSettings(set, c.Fields(), "cluster")
	c.AddBackendFlags(set)
}

// AddBackendFlags are those that are the same for all clusters.
func (c *Options) AddBackendFlags(set *pflag.FlagSet) {
	c.AddEtcdFlags(set)
	flags.AddSettings(set, c.Fields(), "store", "store-endpoint", "store-path-style", "store-ca", "store-encryption", "store-kms-key", "region")
}

func (c *Options) AddEtcdFlags(set *pflag.FlagSet) {
	flags.AddSettings(set, c.Fields(), "etcd", "etcd-ca", "etcd-cert", "etcd-key")
}

// Check reports what is wrong in terms of flags. missing are those that have
// to be given and are not.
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

// Missing names those of the flags that have no value.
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

// DialEtcd makes a client; it does not wait for a connection. Over TLS it finds out
// first whether etcd and this program come to terms: the client itself would only
// try again and again.
func (c *Options) DialEtcd(ctx context.Context) (*clientv3.Client, error) {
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
	cli, err := etcdset.New(cfg)
	if err != nil {
		return nil, fmt.Errorf("connect to etcd: %w", err)
	}
	return cli, nil
}

// EtcdTLS and StoreTLS are the files that connections are made with, each anew.
func (c *Options) EtcdTLS() tlsfiles.Client {
	return tlsfiles.Client{CAFile: c.EtcdCA, CertFile: c.EtcdCert, KeyFile: c.EtcdKey, CAFlag: "--etcd-ca", CertFlag: "--etcd-cert"}
}

func (c *Options) StoreTLS() tlsfiles.Client {
	ca := c.StoreCA
	if ca == "" {
		ca = os.Getenv("AWS_CA_BUNDLE") // as the AWS tools do
	}
	return tlsfiles.Client{CAFile: ca, CAFlag: "--store-ca"}
}

// etcdOverTLS tells whether etcd's URLs ask for TLS; check has made sure that they
// agree.
func (c *Options) etcdOverTLS() bool {
	return len(c.Etcd) > 0 && strings.HasPrefix(c.Etcd[0], "https:")
}

// probeEtcd returns why no member can be talked to when all that are there refuse
// this program's certificate, or show one that it does not trust.
func (c *Options) probeEtcd(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, etcdProbe)
	defer cancel()
	files := c.EtcdTLS()
	errs := make([]error, len(c.Etcd))
	var wg sync.WaitGroup
	for i, e := range c.Etcd {
		u, err := url.Parse(e)
		if err != nil { // check has looked
			return err
		}
		wg.Go(func() { errs[i] = files.Probe(ctx, u.Host) })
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
			refused = fmt.Errorf("etcd at %s: %w", c.Etcd[i], err)
		}
	}
	return refused
}

// PlaintextHint is a word on members that were asked without TLS and speak it.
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
		Encryption: c.Encryption, KMSKey: c.KMSKey, BeforeDelete: c.BeforeDelete,
	})
}

// CloseEtcd closes a client; that its context ended with it is no error.
func CloseEtcd(cli *clientv3.Client) error {
	if err := cli.Close(); err != nil && !errors.Is(err, context.Canceled) {
		return fmt.Errorf("close etcd client: %w", err)
	}
	return nil
}

func (c *Options) Fields() config.Fields {
	return config.Fields{
		"cluster": &c.Cluster, "etcd": &c.Etcd, "etcd-ca": &c.EtcdCA, "etcd-cert": &c.EtcdCert, "etcd-key": &c.EtcdKey,
		"store": &c.Store, "store-endpoint": &c.Endpoint, "store-path-style": &c.PathStyle, "store-ca": &c.StoreCA,
		"store-encryption": &c.Encryption, "store-kms-key": &c.KMSKey, "region": &c.Region,
	}
}

// Args are the flags with which another process of this program reaches the same cluster.
func (c *Options) Args() []string {
	args := []string{"--cluster=" + c.Cluster, "--etcd=" + strings.Join(c.Etcd, ","), "--store=" + c.Store}
	for _, f := range [][2]string{
		{"etcd-ca", c.EtcdCA}, {"etcd-cert", c.EtcdCert}, {"etcd-key", c.EtcdKey},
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

// ReachTimeout is how long a command waits for etcd's first answer.
const ReachTimeout = 5 * time.Second
