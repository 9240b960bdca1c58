// Package storeurl parses the URLs of object stores.
package storeurl

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"strings"
)

// Service is a kind of object store, named by the scheme of its URLs.
type Service string

// The services.
const (
	S3     Service = "s3"
	Google Service = "gs"
	Azure  Service = "azblob"
)

// Forms lists the valid URLs, for messages.
const Forms = "s3://bucket/prefix, gs://bucket/prefix or azblob://account/container/prefix"

// ServiceOf returns the service that a URL's scheme names, or "".
func ServiceOf(raw string) Service {
	scheme, _, found := strings.Cut(raw, "://")
	if s := Service(strings.ToLower(scheme)); found && (s == S3 || s == Google || s == Azure) {
		return s
	}
	return ""
}

// Location is a bucket, or a folder or an object in one.
type Location struct {
	Service Service
	Account string // Azure's storage account
	Bucket  string // on Azure, the container
	Path    string // without a slash at either end
}

var (
	// An account's name becomes part of a host name, which receives credentials.
	azureAccount   = regexp.MustCompile(`^[a-z0-9]{3,24}$`)
	azureContainer = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$`)
)

// Parse reads a URL in one of the Forms. The prefix may be empty.
func Parse(raw string) (Location, error) {
	if base, query, _ := strings.Cut(raw, "?"); strings.Contains("&"+query, "&sig=") {
		return Location{}, fmt.Errorf("%q is followed by a SAS token, which is not supported: use the account's key or an identity", base)
	}
	u, err := url.Parse(raw)
	if err != nil || ServiceOf(raw) == "" || u.Host == "" || u.RawQuery != "" || u.Fragment != "" || u.User != nil {
		return Location{}, fmt.Errorf("%q is not of the form %s", raw, Forms)
	}
	l := Location{Service: ServiceOf(raw), Bucket: u.Host, Path: strings.Trim(u.Path, "/")}
	if l.Service != Azure {
		return l, nil
	}
	container, rest, _ := strings.Cut(l.Path, "/")
	if !azureAccount.MatchString(u.Host) || !azureContainer.MatchString(container) {
		return Location{}, fmt.Errorf("%q is not of the form azblob://account/container/prefix, with the names of a storage account and of a container in it", raw)
	}
	return Location{Azure, u.Host, container, strings.TrimLeft(rest, "/")}, nil
}

// Root returns the URL of the bucket, with a slash at the end.
func (l Location) Root() string {
	if l.Service == Azure {
		return "azblob://" + l.Account + "/" + l.Bucket + "/"
	}
	return string(l.Service) + "://" + l.Bucket + "/"
}

// SameAccount reports whether two stores share an endpoint and keys: they are on one service, and on Azure in one
// account. An invalid URL counts as S3.
func SameAccount(a, b string) bool {
	x, _ := Parse(a)
	y, _ := Parse(b)
	return cmp.Or(x.Service, S3) == cmp.Or(y.Service, S3) && x.Account == y.Account
}
