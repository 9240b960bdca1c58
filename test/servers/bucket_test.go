package servers

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/badobjects"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// bucketThrough returns the endpoint of a proxy that sends its requests through a transport.
func bucketThrough(t *testing.T, s3 *stores.S3, transport badobjects.Func) string {
	target, err := url.Parse(s3.Endpoint)
	must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = transport
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)
	return server.URL
}

func TestStoreThatLosesRacesIsRefused(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	s3, a := stores.StartVersityGW(t), newMachine(t, "a", testenv.Redoubt(t))
	racy := bucketThrough(t, s3, func(r *http.Request) (*http.Response, error) {
		resp, err := http.DefaultTransport.RoundTrip(r)
		if err == nil && resp.StatusCode == http.StatusPreconditionFailed && strings.Contains(r.URL.Path, "/race/") {
			return &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Etag": {`"1"`}}, Body: http.NoBody}, resp.Body.Close()
		}
		return resp, err
	})
	args := a.InitArgs(s3, "--store-endpoint", racy)
	a.refuses("concurrent conditional writes", args...)
	check := []string{"store", "check", "--quick"}
	contains(t, a.Run(3, append(check, args[1:]...)...), "can both take over", "it has failed race")
	contains(t, a.Run(0, append(check, a.InitArgs(s3)[1:]...)...), "has passed")
	contains(t, a.Run(2, check...), "--store")
	if left, _ := filepath.Glob(s3.ObjectPath("prod/_server/*/*/*/object*")); len(left) > 0 {
		t.Errorf("the bucket has %q", left)
	}
}

// The bucket allows so few versions that the heartbeat moves to another key within a minute.
func TestHeartbeatOutlastsALimitOnVersions(t *testing.T) {
	testenv.Exhaustive(t)
	step, s3, program := steps(t), stores.StartVersityGW(t), testenv.Redoubt(t)
	versions := &badobjects.Versions{Next: http.DefaultTransport, Limit: 10}
	a := newMachine(t, "a", program)
	a.Start(a.InitArgs(s3, "--store-endpoint", bucketThrough(t, s3, versions.RoundTrip))...).AwaitReady()

	step("the heartbeat fills its key, and moves to another")
	testenv.Eventually(t, patience, "the heartbeat's second key", func(context.Context) error {
		if moved, _ := filepath.Glob(s3.ObjectPath("prod/_server/heartbeats/0000000001-*.json")); len(moved) == 0 {
			return fmt.Errorf("%d versions", versions.Most())
		}
		return nil
	})

	// A rebuild knows only the address that a has left, so nothing but the heartbeat can stop it.
	step("a rebuild finds the heartbeat")
	far := bucketThrough(t, s3, func(r *http.Request) (*http.Response, error) {
		_ = os.Remove(s3.ObjectPath("prod/_server/machines.json"))
		return http.DefaultTransport.RoundTrip(r)
	})
	a.PowerOff()
	a.Start("--etcd-port", strconv.Itoa(testenv.FreePorts(t, 3))).AwaitReady()
	z := newMachine(t, "z", program)
	z.refuses("is writing to the bucket", z.InitArgs(s3, "--store-endpoint", far, "--rebuild", "--encryption-key", "file:"+a.Dir.Path(home.MasterKey))...)

	step("joining machines get their votes")
	join := a.JoinArgs()
	newMachine(t, "b", program).Start(join...)
	newMachine(t, "c", program).Start(join...)
	a.awaitThreeVoters()
	contains(t, a.Run(0, "store", "check"), "has passed")
}

// The manual states this cost. Servers that lose their quorum for lack of CPU make more requests.
func TestIdleInstallationRequests(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	// The servers read the bucket's clock every 10 minutes, which a shorter count would miss or overstate.
	const settle, minutes, monthlyLimit = 5 * time.Minute, 10, 6.0
	var mu sync.Mutex
	counts := map[string]float64{}
	s3, program := stores.StartVersityGW(t), testenv.Redoubt(t)
	endpoint := bucketThrough(t, s3, func(r *http.Request) (*http.Response, error) {
		method, key := r.Method, r.URL.Path
		if q := r.URL.Query(); q.Has("list-type") {
			method, key = "LIST", q.Get("prefix")
		}
		_, key, _ = strings.Cut(key, "prod/")
		mu.Lock()
		counts[method+" "+key]++
		mu.Unlock()
		return http.DefaultTransport.RoundTrip(r)
	})
	a := newMachine(t, "a", program)
	join := append(a.Start(a.InitArgs(s3, append(longLease(t), "--store-endpoint", endpoint)...)...).AwaitReady().JoinArgs(), longLease(t)...)
	newMachine(t, "b", program).Start(join...)
	newMachine(t, "c", program).Start(join...)
	a.awaitThreeVoters()
	a.createShop("--num-replicas-per-shard", "2").write(a)
	time.Sleep(settle)
	mu.Lock()
	clear(counts)
	mu.Unlock()
	time.Sleep(minutes * time.Minute)
	mu.Lock()
	defer mu.Unlock()
	var dear, cheap float64
	for request, n := range counts {
		t.Logf("%5.1f a minute: %s", n/minutes, request)
		if n *= 30 * 24 * 60 / minutes; strings.HasPrefix(request, "GET") || strings.HasPrefix(request, "HEAD") {
			cheap += n
		} else {
			dear += n
		}
	}
	dollars := (dear*0.005 + cheap*0.0004) / 1000
	if t.Logf("in 30 days: %.0f PUT and LIST, %.0f GET and HEAD, $%.2f", dear, cheap, dollars); dollars > monthlyLimit {
		t.Errorf("that is more than $%.2f", monthlyLimit)
	}
}
