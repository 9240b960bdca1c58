package s3segments

import (
	"fmt"
	"strings"

	"github.com/redoubtdb/redoubt/s3segments/cloudauth"
	"github.com/redoubtdb/redoubt/s3segments/storeurl"
)

// CheckOptions refuses the options that the URL's service does not have, so that none is silently ignored. Error: ErrConfig.
func (c Config) CheckOptions() error {
	switch service := storeurl.ServiceOf(c.URL); {
	case service == storeurl.S3 && c.KeyFile != "":
		return fmt.Errorf("%w: a key file is for gs:// and azblob://, and s3:// takes a profile", ErrConfig)
	case service == storeurl.S3, service == "":
	case c.Encryption != "" || c.KMSKey != "":
		return fmt.Errorf("%w: %s:// has no options for server-side encryption: set the key on the bucket or account", ErrConfig, service)
	case c.Profile != "":
		return fmt.Errorf("%w: a profile is for s3://, and %s:// takes a key file", ErrConfig, service)
	case c.Endpoint != "" && !strings.HasPrefix(c.Endpoint, "https://") && !strings.HasPrefix(c.Endpoint, "http://"):
		return fmt.Errorf("%w: the endpoint must begin with https:// or http://", ErrConfig)
	}
	return nil
}

// At returns the Config for another URL. It keeps the endpoint and the credentials only where they apply: on the same
// service, and on Azure for the same account.
func (c Config) At(other string) Config {
	own := c.URL
	if c.URL = other; storeurl.SameAccount(own, other) {
		return c
	}
	c.AccessKey, c.SecretKey, c.Profile, c.KeyFile, c.Encryption, c.KMSKey = "", "", "", "", "", ""
	if storeurl.ServiceOf(own) != storeurl.ServiceOf(other) || !c.PathStyle {
		c.Endpoint, c.PathStyle, c.DialTLS = "", false, nil
	}
	if l, err := storeurl.Parse(own); err == nil {
		c.Endpoint = withoutAccount(c.Endpoint, l.Account)
	}
	return c
}

func (c Config) given() cloudauth.Given { return cloudauth.Given{Key: c.SecretKey, File: c.KeyFile} }
