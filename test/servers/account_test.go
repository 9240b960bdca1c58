package servers

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/iam"
	"github.com/redoubtdb/redoubt/test/kmsstub"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// account stands in for AWS: a metadata service, and S3 and KMS behind a proxy. The proxy fails the test for any other
// destination, and for a request that the manual's IAM policy does not allow.
type account struct {
	t                   *testing.T
	s3                  *stores.S3
	s3Address           string
	kmsURL, key, policy string
	env                 []string // of an instance; it has no region
}

func newAccount(t *testing.T, n *cluster.Network) *account {
	expose := func(url string) string { return "http://" + n.Expose(strings.TrimPrefix(url, "http://")).String() }
	serve := func(h http.HandlerFunc) string {
		server := httptest.NewServer(h)
		t.Cleanup(server.Close)
		return expose(server.URL)
	}
	kms := kmsstub.Start(t)
	a := &account{t: t, kmsURL: expose(kms.URL), key: kms.NewKey()}
	a.s3, a.s3Address = n.StartS3()
	page, err := os.ReadFile(filepath.Join(testenv.Root(t), "docs", "operating", "install.md"))
	must(t, err)
	policy := regexp.MustCompile("{\"Version\": \"2012-10-17\"[^`]*").Find(page)
	if policy == nil {
		t.Fatal("the page has no IAM policy")
	}
	a.policy = strings.NewReplacer(":::bucket", ":::"+a.s3.Bucket, "KEY_ARN", a.key).Replace(string(policy))
	proxy, metadata := serve(a.proxy), serve(a.metadata)
	a.env = []string{
		"HTTPS_PROXY=" + proxy, "HTTP_PROXY=" + proxy, "NO_PROXY=" + strings.TrimPrefix(metadata, "http://"),
		"AWS_EC2_METADATA_SERVICE_ENDPOINT=" + metadata, "AWS_EC2_METADATA_DISABLED=false", "HOME=" + t.TempDir(),
		"AWS_ENDPOINT_URL_S3=" + a.s3.Endpoint, "AWS_ENDPOINT_URL_KMS=" + a.kmsURL,
		"AWS_ACCESS_KEY_ID=" + a.s3.AccessKey, "AWS_SECRET_ACCESS_KEY=" + a.s3.SecretKey,
	}
	return a
}

func (a *account) metadata(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/latest/api/token":
		w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "300")
		fmt.Fprint(w, "token")
	case "/latest/dynamic/instance-identity/document":
		fmt.Fprintf(w, `{"region": %q}`, a.s3.Region)
	default:
		http.NotFound(w, r)
	}
}

func (a *account) proxy(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler) // the client has gone
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	needs := []iam.Request{{Action: r.Method, Resource: r.Host}}
	switch "http://" + r.Host {
	case a.s3.Endpoint:
		needs, err = s3Permissions(r, body)
	case a.kmsURL:
		needs, err = kmsPermissions(r, body)
	}
	for _, need := range needs {
		if !iam.Allowed(need, a.policy) {
			err = fmt.Errorf("%+v is not allowed", need)
		}
	}
	if err != nil {
		a.t.Errorf("the proxy refuses %s %s: %v", r.Method, r.URL, err)
		w.WriteHeader(http.StatusForbidden)
		return
	}
	(&httputil.ReverseProxy{Rewrite: func(*httputil.ProxyRequest) {}}).ServeHTTP(w, r)
}

func s3Permissions(r *http.Request, body []byte) (all []iam.Request, err error) {
	path, query := strings.Trim(r.URL.Path, "/"), r.URL.Query()
	need := iam.Request{Resource: "arn:aws:s3:::" + path}
	switch reads := r.Method == http.MethodGet || r.Method == http.MethodHead; {
	case query.Has("delete"):
		var list struct{ Object []struct{ Key string } }
		err = xml.Unmarshal(body, &list)
		for _, o := range list.Object {
			all = append(all, iam.Request{Action: "s3:DeleteObject", Resource: need.Resource + "/" + o.Key})
		}
		return all, err
	case reads && query.Has("lifecycle"):
		need.Action = "s3:GetLifecycleConfiguration"
	case reads && !strings.Contains(path, "/"): // including HeadBucket
		need.Action, need.Context = "s3:ListBucket", map[string]string{"s3:prefix": query.Get("prefix")}
	case reads:
		need.Action = "s3:GetObject"
	case r.Method != http.MethodDelete:
		need.Action = "s3:PutObject"
	case query.Has("uploadId"):
		need.Action = "s3:AbortMultipartUpload"
	default:
		need.Action = "s3:DeleteObject"
	}
	return []iam.Request{need}, nil
}

func kmsPermissions(r *http.Request, body []byte) ([]iam.Request, error) {
	var in struct {
		KeyID             string
		EncryptionContext map[string]string
	}
	err := json.Unmarshal(body, &in)
	need := iam.Request{Action: strings.Replace(r.Header.Get("X-Amz-Target"), "TrentService.", "kms:", 1), Resource: in.KeyID, Context: map[string]string{}}
	for name, value := range in.EncryptionContext {
		need.Context["kms:EncryptionContext:"+name] = value
	}
	return []iam.Request{need}, err
}
