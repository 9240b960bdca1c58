package cli

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// HTTPS_PROXY is for S3. Through it, all of etcd's members would be one. It is
// read once in a process, and not for loopback addresses; 0.0.0.0 leads to this machine too.
func TestOnlyS3GoesThroughAProxy(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	var mu sync.Mutex
	var asked []string
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		asked = append(asked, r.Method+" "+r.Host)
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(proxy.Close)
	seen := func() (hosts []string) {
		mu.Lock()
		defer mu.Unlock()
		hosts, asked = asked, nil
		return hosts
	}
	here := func(url string) string { return strings.Replace(url, "127.0.0.1", "0.0.0.0", 1) }
	etcd := here(stores.StartEtcd(t, 1, stores.EtcdOptions{}).Endpoints()[0])
	s3 := "0.0.0.0:1" // nobody is there

	program := testenv.Redoubt(t)
	redoubt := func(more []string, args ...string) (output string) {
		ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
		defer cancel()
		cmd := exec.CommandContext(ctx, program, append(args, "--cluster", "c", "--store", "s3://b", "--store-endpoint", "https://"+s3, "--store-path-style")...)
		cmd.Env = testenv.Env(append([]string{
			"HTTPS_PROXY=" + proxy.URL, "HTTP_PROXY=" + proxy.URL, "https_proxy=", "http_proxy=", "NO_PROXY=", "no_proxy=",
			"AWS_ACCESS_KEY_ID=key", "AWS_SECRET_ACCESS_KEY=secret", "AWS_EC2_METADATA_DISABLED=true",
		}, more...)...)
		b, _ := cmd.CombinedOutput() // every one of them fails
		return string(b)
	}
	out := redoubt(nil, "status", "--etcd", etcd)
	hosts := seen()
	if !strings.Contains(out, "cluster c: not found in etcd") || slices.Contains(hosts, "CONNECT "+strings.TrimPrefix(etcd, "http://")) {
		t.Errorf("etcd: %q; the proxy was asked for %q", out, hosts)
	}
	if !slices.Contains(hosts, "CONNECT "+s3) {
		t.Errorf("S3: %q; the proxy was asked for %q", out, hosts)
	}
	out = redoubt([]string{"NO_PROXY=0.0.0.0"}, "snapshot", "show", "x")
	if hosts = seen(); !strings.Contains(out, s3) || len(hosts) != 0 {
		t.Errorf("S3 with NO_PROXY: %q; the proxy was asked for %q", out, hosts)
	}
}
