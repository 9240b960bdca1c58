package connect

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/storeurl"
)

// Remote specifies a second bucket. It shares no setting with the cluster's own.
type Remote struct {
	// URL is s3://bucket/prefix, or the directory of a running dev. Empty: the flag was not given.
	URL string

	flag   string
	config s3segments.Config
	ca     string
}

// AddFlags adds a flag for the bucket, such as --to, and those that begin with its name.
func (r *Remote) AddFlags(set *pflag.FlagSet, name string) {
	r.flag = name
	set.StringVar(&r.URL, name, "", "the other bucket, as "+storeurl.Forms+", or as the directory of a running redoubt dev")
	set.StringVar(&r.config.Endpoint, name+"-endpoint", "", "`URL` of its S3-compatible service or private endpoint (default: the cloud's own)")
	set.StringVar(&r.config.Region, name+"-region", "", "its region (default: from the AWS configuration)")
	set.BoolVar(&r.config.PathStyle, name+"-path-style", false, "put its name into the URL's path instead of the host name")
	set.StringVar(&r.ca, name+"-ca", "", "PEM `file` with the CAs of its endpoint (default: the system's)")
	set.StringVar(&r.config.Profile, name+"-profile", "", fmt.Sprintf("AWS profile with its credentials (default: %s and %s, or the standard chain)", r.env(accessKey), r.env(secretKey)))
	set.StringVar(&r.config.KeyFile, name+"-key-file", "", "`file` with its key, for gs:// and azblob:// (default: from the environment, or the machine's identity)")
	set.StringVar(&r.config.Encryption, name+"-encryption", "", "its server-side encryption: AES256, aws:kms or aws:kms:dsse (default: the bucket's)")
	set.StringVar(&r.config.KMSKey, name+"-kms-key", "", "KMS key for that encryption")
}

const accessKey, secretKey = "ACCESS_KEY_ID", "SECRET_ACCESS_KEY"

func (r *Remote) env(name string) string { return "REDOUBT_" + strings.ToUpper(r.flag) + "_" + name }

// Open returns a client of the folder that own's cluster has in the bucket, without a request. The caller closes it.
func (r *Remote) Open(ctx context.Context, own *Options, log *slog.Logger) (*s3segments.Store, error) {
	c, err := r.resolve()
	if err != nil {
		return nil, err
	}
	c.Cluster, c.OnRetry, c.Logger = own.Cluster, own.OnRetry, log
	store, err := s3segments.OpenStore(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("--%s: %w", r.flag, err)
	}
	return store, nil
}

func (r *Remote) resolve() (s3segments.Config, error) {
	c := r.config
	c.URL, c.Endpoint = strings.TrimSpace(r.URL), strings.TrimSpace(c.Endpoint)
	if c.Profile == "" && isS3(c.URL) {
		c.AccessKey, c.SecretKey = strings.TrimSpace(os.Getenv(r.env(accessKey))), strings.TrimSpace(os.Getenv(r.env(secretKey)))
	}
	switch {
	case c.URL == "":
		return c, fmt.Errorf("specify the other bucket with --%s s3://bucket/prefix", r.flag)
	case c.Endpoint != "" && !strings.HasPrefix(c.Endpoint, "http://") && !strings.HasPrefix(c.Endpoint, "https://"):
		return c, fmt.Errorf("--%s-endpoint must begin with https:// or http://", r.flag)
	case (c.AccessKey == "") != (c.SecretKey == ""):
		return c, fmt.Errorf("%s and %s go together", r.env(accessKey), r.env(secretKey))
	case !slices.Contains([]string{"", "AES256", "aws:kms", "aws:kms:dsse"}, c.Encryption):
		return c, fmt.Errorf("--%s-encryption must be AES256, aws:kms or aws:kms:dsse, not %q", r.flag, c.Encryption)
	case c.KMSKey != "" && !strings.HasPrefix(c.Encryption, "aws:kms"):
		return c, fmt.Errorf("--%s-kms-key needs --%[1]s-encryption aws:kms", r.flag)
	case strings.Contains(c.URL, "://"):
		c.DialTLS = StoreTrust(c.URL, r.ca, "--"+r.flag+"-ca").Dial
		return c, nil
	}
	e, err := dev.ReadEndpoints(c.URL)
	if err != nil {
		return c, fmt.Errorf("--%s is neither s3://bucket/prefix nor the directory of a running dev: %w", r.flag, err)
	}
	of := e.StoreConfig()
	of.Endpoint = cmp.Or(c.Endpoint, of.Endpoint)
	return of, nil
}
