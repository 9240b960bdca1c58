package connect

import (
	"cmp"
	"os"

	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/storeurl"
)

// At returns the options for another store, see s3segments.Config.At.
func (c Options) At(store string) Options {
	other := s3segments.Config{URL: c.Store, Endpoint: c.Endpoint, PathStyle: c.PathStyle, AccessKey: c.AccessKey, SecretKey: c.SecretKey}.At(store)
	if other.Endpoint == "" && c.Endpoint != "" {
		c.StoreCA = ""
	}
	c.Store, c.Endpoint, c.PathStyle, c.AccessKey, c.SecretKey = store, other.Endpoint, other.PathStyle, other.AccessKey, other.SecretKey
	return c
}

// StoreTrust returns the TLS files for a store. Without ca, S3 uses AWS_CA_BUNDLE, as the AWS tools do.
func StoreTrust(store, ca, flag string) tlsfiles.Client {
	if ca == "" && isS3(store) {
		ca = os.Getenv("AWS_CA_BUNDLE")
	}
	return tlsfiles.Client{CAFile: ca, CAFlag: flag}
}

// isS3 includes what is no URL, such as the directory of a dev.
func isS3(store string) bool { return cmp.Or(storeurl.ServiceOf(store), storeurl.S3) == storeurl.S3 }
