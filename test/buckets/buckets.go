// Package buckets gives tests a bucket on each kind of object store: versitygw for S3, fake-gcs-server for Google Cloud
// Storage, and Azurite for Azure Blob Storage. Tokens come from a mock, which also stands for the metadata services.
package buckets

import (
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/cloudauth"
	"github.com/redoubtdb/redoubt/s3segments/storeurl"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Bucket is an empty bucket on a running server.
type Bucket struct {
	Endpoint string
	S3       *stores.S3 // nil on the other services

	// Keys are the contents of two valid key files, on Google and Azure. KeyFile has the first.
	Keys    [2]string
	KeyFile string

	location storeurl.Location
	front    *front
}

// Start starts a server. expose may be nil, or returns the address under which clients reach a local one.
func Start(t testenv.TB, service storeurl.Service, expose func(address string) string) *Bucket {
	t.Helper()
	if expose == nil {
		expose = func(address string) string { return address }
	}
	if service == storeurl.S3 {
		s3 := stores.StartVersityGW(t)
		s3.Endpoint = "http://" + expose(strings.TrimPrefix(s3.Endpoint, "http://"))
		return OnS3(s3)
	}
	testenv.Extended(t)
	b := &Bucket{location: storeurl.Location{Service: service, Account: account, Bucket: name}, front: &front{}, KeyFile: filepath.Join(t.TempDir(), "key")}
	server := httptest.NewUnstartedServer(b.front)
	t.Cleanup(server.Close)
	b.Endpoint = "http://" + expose(server.Listener.Addr().String())
	switch service {
	case storeurl.Google:
		b.Keys = b.front.startGoogle(t, b.Endpoint)
	case storeurl.Azure:
		b.Keys = b.front.startAzure(t)
	default:
		t.Fatalf("unknown object store %q", service)
	}
	server.Start()
	must(t, os.WriteFile(b.KeyFile, []byte(b.Keys[0]), 0o600))
	return b
}

// OnS3 returns the bucket of a running S3 server.
func OnS3(s3 *stores.S3) *Bucket {
	return &Bucket{Endpoint: s3.Endpoint, S3: s3, location: storeurl.Location{Service: storeurl.S3, Bucket: s3.Bucket}}
}

// URL names a prefix in the bucket.
func (b *Bucket) URL(prefix string) string { return b.location.Root() + prefix }

// Config reaches a prefix with a key.
func (b *Bucket) Config(prefix string) s3segments.Config {
	c := s3segments.Config{URL: b.URL(prefix), Endpoint: b.Endpoint, PathStyle: true, KeyFile: b.KeyFile}
	if b.S3 != nil {
		c.Region, c.AccessKey, c.SecretKey = b.S3.Region, b.S3.AccessKey, b.S3.SecretKey
	}
	return c
}

// MirrorStore names a prefix as --mirror-store takes it. S3 also needs Env.
func (b *Bucket) MirrorStore(prefix string) string {
	location := b.URL(prefix) + "?endpoint=" + b.Endpoint + "&path-style"
	if b.KeyFile != "" {
		location += "&key-file=" + b.KeyFile
	}
	return location
}

// Env gives a process the first key.
func (b *Bucket) Env() []string {
	switch b.location.Service {
	case storeurl.Google:
		return append(b.IdentityEnv(), cloudauth.GoogleKeyVariable+"="+b.Keys[0])
	case storeurl.Azure:
		return append(b.IdentityEnv(), strings.Fields(b.Keys[0])...)
	}
	return b.S3.Env()
}

// IdentityEnv gives a process a machine's identity on Google or Azure, and hides the user's credentials.
func (b *Bucket) IdentityEnv() []string {
	switch b.location.Service {
	case storeurl.Google:
		return []string{
			"GCE_METADATA_HOST=" + strings.TrimPrefix(b.Endpoint, "http://"), "CLOUDSDK_CONFIG=" + filepath.Dir(b.KeyFile),
			cloudauth.GoogleKeyVariable + "=", cloudauth.GoogleFileVariable + "=",
		}
	case storeurl.Azure:
		return []string{
			"AZURE_POD_IDENTITY_AUTHORITY_HOST=" + b.Endpoint, "AZURE_AUTHORITY_HOST=" + b.Endpoint,
			cloudauth.AzureKeyVariable + "=", cloudauth.AzureFileVariable + "=", "AZURE_CLIENT_ID=", "AZURE_CLIENT_SECRET=", "AZURE_FEDERATED_TOKEN_FILE=",
		}
	}
	return nil
}

// Revoke makes the server refuse one of the Keys and its tokens, until restore is called.
func (b *Bucket) Revoke(key int) (restore func()) {
	b.front.revoked[key].Store(true)
	return func() { b.front.revoked[key].Store(false) }
}

func must(t testenv.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v", err)
	}
}
