package buckets

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	account, name = "shop", "redoubt"
	machineToken  = "token-of-the-machine"
)

// front stands before an emulator, and adds the authentication that it lacks.
type front struct {
	http.ServeMux
	emulator string // URL
	proxy    httputil.ReverseProxy
	revoked  [2]atomic.Bool
}

// start runs an emulator, and repeats the request that creates the bucket until it has succeeded.
func (f *front) start(t testenv.TB, command func(port string) testenv.Command, create func(context.Context) (*http.Request, error)) {
	t.Helper()
	transport := &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true}
	t.Cleanup(transport.CloseIdleConnections)
	var p *testenv.Process
	var address string
	testenv.StartServer(t, "the emulator", func() []*testenv.Process {
		address = testenv.FreeAddr(t)
		_, port, _ := net.SplitHostPort(address)
		f.emulator, p = "http://"+address, testenv.Start(t, command(port))
		return []*testenv.Process{p}
	}, func() error {
		return p.Ready(3*time.Minute, func(ctx context.Context) error {
			r, err := create(ctx)
			if err != nil {
				return err
			}
			resp, err := transport.RoundTrip(r)
			if err != nil {
				return err
			}
			if resp.Body.Close(); resp.StatusCode/100 != 2 && resp.StatusCode != http.StatusConflict {
				return fmt.Errorf("create the bucket: %s", resp.Status)
			}
			return nil
		})
	})
	f.proxy = httputil.ReverseProxy{
		Transport: transport, ErrorLog: log.New(io.Discard, "", 0),
		Rewrite: func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", address },
	}
}

// installed returns the path of something that scripts/bootstrap installs.
func installed(t testenv.TB, path string) string {
	t.Helper()
	path = filepath.Join(testenv.Root(t), ".tools", path)
	if _, err := os.Stat(path); err != nil {
		t.Fatalf("run `make tools`: %v", err)
	}
	return path
}

// issue answers a request for a token. seconds is JSON.
func issue(w http.ResponseWriter, valid bool, token, seconds string) {
	if w.Header().Set("Content-Type", "application/json"); !valid {
		w.WriteHeader(http.StatusBadRequest)
		io.WriteString(w, `{"error": "invalid_grant"}`)
		return
	}
	fmt.Fprintf(w, `{"access_token": %q, "expires_in": %s, "token_type": "Bearer"}`, token, seconds)
}
