package cli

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

// connection is how a cluster's etcd and object storage are reached.
type connection struct {
	cluster   string
	etcd      []string
	etcdCA    string
	etcdCert  string
	etcdKey   string
	store     string
	endpoint  string
	pathStyle bool
	storeCA   string
	region    string

	encryption, kmsKey string // of objects

	accessKey, secretKey string // of a dev; else the SDK's default chain

	beforeDelete func(context.Context) error // see s3segments.Config; may be nil
}

// addSettingFlags gives a command other than node and dev the flags of some node settings.
func addSettingFlags(set *pflag.FlagSet, fields config.Fields, names ...string) {
	for _, name := range names {
		addSettingFlag(set, config.Lookup(name), fields)
	}
}

func (c *connection) addFlags(set *pflag.FlagSet) {
	addSettingFlags(set, c.fields(), "cluster")
	c.addPartFlags(set)
}

// addPartFlags are those that are the same for all clusters.
func (c *connection) addPartFlags(set *pflag.FlagSet) {
	c.addEtcdFlags(set)
	addSettingFlags(set, c.fields(), "store", "store-endpoint", "store-path-style", "store-ca", "store-encryption", "store-kms-key", "region")
}

func (c *connection) addEtcdFlags(set *pflag.FlagSet) {
	addSettingFlags(set, c.fields(), "etcd", "etcd-ca", "etcd-cert", "etcd-key")
}

// check reports what is wrong in terms of flags. missing are those that have
// to be given and are not.
func (c *connection) check(cmd *cobra.Command) error {
	if (c.etcdCert == "") != (c.etcdKey == "") {
		return usagef(cmd, "--etcd-cert and --etcd-key go together")
	}
	if !slices.Contains([]string{"", "AES256", "aws:kms", "aws:kms:dsse"}, c.encryption) {
		return usagef(cmd, "--store-encryption must be AES256, aws:kms or aws:kms:dsse, not %q", c.encryption)
	}
	if c.kmsKey != "" && !strings.HasPrefix(c.encryption, "aws:kms") {
		return usagef(cmd, "--store-kms-key needs --store-encryption aws:kms")
	}
	if c.cluster != "" {
		if err := etcdfence.CheckName(c.cluster); err != nil {
			return usagef(cmd, "--cluster: %w", err)
		}
	}
	for _, e := range c.etcd {
		u, err := url.Parse(e)
		socket := strings.HasPrefix(e, "unix:///")
		if err != nil || !socket && (u.Host == "" || u.Scheme != "http" && u.Scheme != "https") {
			return usagef(cmd, "--etcd: %q is not a URL such as http://10.0.0.1:2379 or unix:///path/of/socket", e)
		}
		if u.Scheme != "https" && c.etcdCA+c.etcdCert != "" {
			return usagef(cmd, "--etcd: %q must begin with https when --etcd-ca or --etcd-cert is given", e)
		}
		if (u.Scheme == "https") != c.etcdOverTLS() {
			return usagef(cmd, "--etcd: the URLs must all begin with http, or all with https")
		}
		if u.Port() == "" && !socket {
			return usagef(cmd, "--etcd: %q has no port; etcd's default is 2379", e)
		}
	}
	return nil
}

// missing names those of the flags that have no value.
func (c *connection) missing(needEtcd, needStore bool) []string {
	var names []string
	if c.cluster == "" {
		names = append(names, "--cluster")
	}
	if needEtcd && len(c.etcd) == 0 {
		names = append(names, "--etcd")
	}
	if needStore && c.store == "" {
		names = append(names, "--store")
	}
	return names
}

// dialEtcd makes a client; it does not wait for a connection. Over TLS it finds out
// first whether etcd and this program come to terms: the client itself would only
// try again and again.
func (c *connection) dialEtcd(ctx context.Context) (*clientv3.Client, error) {
	cfg := clientv3.Config{
		Endpoints: c.etcd, DialTimeout: etcdDialTimeout, DialKeepAliveTime: etcdPing, DialKeepAliveTimeout: etcdPingTimeout,
		Logger: zap.NewNop(), DialOptions: etcdpick.DialOptions(),
	}
	if c.etcdOverTLS() {
		if err := c.probeEtcd(ctx); err != nil {
			return nil, err
		}
		cfg.DialOptions = append(cfg.DialOptions, grpc.WithTransportCredentials(c.etcdTLS().Credentials()))
	}
	cli, err := etcdset.New(cfg)
	if err != nil {
		return nil, fmt.Errorf("connect to etcd: %w", err)
	}
	return cli, nil
}

// etcdTLS and storeTLS are the files that connections are made with, each anew.
func (c *connection) etcdTLS() tlsfiles.Client {
	return tlsfiles.Client{CAFile: c.etcdCA, CertFile: c.etcdCert, KeyFile: c.etcdKey, CAFlag: "--etcd-ca", CertFlag: "--etcd-cert"}
}

func (c *connection) storeTLS() tlsfiles.Client {
	ca := c.storeCA
	if ca == "" {
		ca = os.Getenv("AWS_CA_BUNDLE") // as the AWS tools do
	}
	return tlsfiles.Client{CAFile: ca, CAFlag: "--store-ca"}
}

// etcdOverTLS tells whether etcd's URLs ask for TLS; check has made sure that they
// agree.
func (c *connection) etcdOverTLS() bool {
	return len(c.etcd) > 0 && strings.HasPrefix(c.etcd[0], "https:")
}

// probeEtcd returns why no member can be talked to when all that are there refuse
// this program's certificate, or show one that it does not trust.
func (c *connection) probeEtcd(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, etcdProbe)
	defer cancel()
	files := c.etcdTLS()
	errs := make([]error, len(c.etcd))
	var wg sync.WaitGroup
	for i, e := range c.etcd {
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
			refused = fmt.Errorf("etcd at %s: %w", c.etcd[i], err)
		}
	}
	return refused
}

// plainHint is a word on members that were asked without TLS and speak it.
func (c *connection) plainHint(ctx context.Context) string {
	if c.etcdOverTLS() {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, etcdProbe)
	defer cancel()
	for _, e := range c.etcd {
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

func (c *connection) openStore(ctx context.Context, log *slog.Logger, m s3segments.Observer) (*s3segments.Store, error) {
	access, secret := c.accessKey, c.secretKey
	if access == "" {
		var err error
		if access, secret, err = dev.ParentKeys(); err != nil {
			return nil, err
		}
	}
	return s3segments.OpenStore(ctx, s3segments.Config{
		URL: c.store, Cluster: c.cluster, Endpoint: c.endpoint, Region: c.region, PathStyle: c.pathStyle,
		AccessKey: access, SecretKey: secret, DialTLS: c.storeTLS().Dial, Logger: log, Metrics: m,
		Encryption: c.encryption, KMSKey: c.kmsKey, BeforeDelete: c.beforeDelete,
	})
}

// closeEtcd closes a client; that its context ended with it is no error.
func closeEtcd(cli *clientv3.Client) error {
	if err := cli.Close(); err != nil && !errors.Is(err, context.Canceled) {
		return fmt.Errorf("close etcd client: %w", err)
	}
	return nil
}
