package daemon

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/storeurl"
)

// MirrorStoreOptions lists the options of a location, for help texts and errors.
const MirrorStoreOptions = "region, endpoint, path-style, ca, profile, key-file, encryption and kms-key"

// ParseMirrorStore reads the location of another region's bucket, with its options.
func ParseMirrorStore(location string) (c s3segments.Config, _ error) {
	u, err := url.Parse(location)
	if err == nil {
		c.URL = u.Scheme + "://" + u.Host + strings.TrimRight(u.Path, "/")
		_, err = storeurl.Parse(c.URL)
	}
	if err != nil || u.User != nil {
		return c, errors.New("must be " + storeurl.Forms + ", without credentials: the option profile or key-file selects those")
	}
	options, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return c, errors.New("must have its options as ?name=value&name=value")
	}
	var ca, pathStyle string
	known := map[string]*string{
		"region": &c.Region, "endpoint": &c.Endpoint, "path-style": &pathStyle, "ca": &ca,
		"profile": &c.Profile, "key-file": &c.KeyFile, "encryption": &c.Encryption, "kms-key": &c.KMSKey,
	}
	for _, name := range slices.Sorted(maps.Keys(options)) {
		if known[name] == nil {
			return c, fmt.Errorf("has the unknown option %q: there are %s", name, MirrorStoreOptions)
		}
		*known[name] = options.Get(name)
	}
	if options.Has("path-style") {
		if c.PathStyle, err = strconv.ParseBool(cmp.Or(pathStyle, "true")); err != nil {
			return c, errors.New("must have true or false for path-style")
		}
	}
	if e, err := url.Parse(c.Endpoint); c.Endpoint != "" && (err != nil || e.Scheme != "http" && e.Scheme != "https" || e.User != nil) {
		return c, errors.New("must have an http:// or https:// URL without credentials as its endpoint")
	}
	if err := c.CheckOptions(); err != nil {
		return c, fmt.Errorf("has an option of another service: %w", err)
	}
	if c.KeyFile != "" && !filepath.IsAbs(c.KeyFile) {
		return c, errors.New("must have an absolute path as its key-file")
	}
	c.DialTLS = connect.StoreTrust(c.URL, ca, "the option ca of --mirror-store").Dial
	return c, nil
}
