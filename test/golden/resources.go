package golden

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// API sends a request to the dev's control plane with its administrator's token, and
// returns the answer.
func (l *Laptop) API(method, path, body string) (code int, answer string) {
	l.t.Helper()
	token, err := os.ReadFile(l.Endpoints.API.TokenFile)
	if err != nil {
		l.t.Fatalf("%v", err)
	}
	r, err := http.NewRequest(method, l.Endpoints.API.URL+path, strings.NewReader(body))
	if err != nil {
		l.t.Fatalf("%v", err)
	}
	r.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	ca, err := os.ReadFile(l.Endpoints.API.CAFile)
	if err != nil {
		l.t.Fatalf("%v", err)
	}
	transport := &http.Transport{TLSClientConfig: trusting(string(ca))}
	defer transport.CloseIdleConnections()
	resp, err := (&http.Client{Transport: transport, Timeout: patience}).Do(r)
	if err != nil {
		l.t.Fatalf("%s %s: %v", method, path, err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		l.t.Fatalf("%s %s: %v", method, path, err)
	}
	return resp.StatusCode, string(b)
}

func trusting(ca string) *tls.Config {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM([]byte(ca))
	return &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: pool}
}

// Cluster are the databases of another cluster, once its node serves.
func (l *Laptop) Cluster(name, user, password string) Databases {
	l.t.Helper()
	var c struct {
		Status struct {
			Endpoint struct {
				Address string
				Port    int
			} `json:"cluster_endpoint"`
			CA string `json:"ca_certificate"`
		}
	}
	testenv.Eventually(l.t, patience, "cluster "+name+" has an endpoint on this machine", func(context.Context) error {
		out := l.Run("cluster", "show", name, "--json")
		err := json.Unmarshal([]byte(out), &c)
		if port := c.Status.Endpoint.Port; err == nil && (port < l.FirstPort || port >= l.FirstPort+3*hostPorts) {
			err = fmt.Errorf("it is at port %d", port) // the one that it had
		}
		return err
	})
	return Connect(l.t, redis.Options{
		Addr:     fmt.Sprintf("%s:%d", c.Status.Endpoint.Address, c.Status.Endpoint.Port),
		Username: user, Password: password, TLSConfig: trusting(c.Status.CA),
	})
}

// Missing says what of a JSON document is not in another one, or is different there:
// objects may have gained fields, and arrays elements. Where loose says so of a path, a
// value of the same kind will do.
func Missing(was, is any, loose func(path string) bool) []string {
	return missing("", was, is, loose)
}

func missing(path string, was, is any, loose func(path string) bool) (all []string) {
	changed := []string{fmt.Sprintf("%s was %v and is %v", path, was, is)}
	switch was := was.(type) {
	case map[string]any:
		now, ok := is.(map[string]any)
		if !ok {
			return changed
		}
		for _, name := range slices.Sorted(maps.Keys(was)) {
			value, ok := now[name]
			if !ok {
				all = append(all, path+"."+name+" is gone")
				continue
			}
			all = append(all, missing(path+"."+name, was[name], value, loose)...)
		}
		return all
	case []any:
		now, ok := is.([]any)
		if !ok {
			return changed
		}
		for i, e := range was {
			at := i
			if id := identity(e); id != "" {
				at = slices.IndexFunc(now, func(e any) bool { return identity(e) == id })
			}
			element := fmt.Sprintf("%s[%d]", path, i)
			if at < 0 || at >= len(now) {
				all = append(all, fmt.Sprintf("%s is gone: %v", element, e))
				continue
			}
			all = append(all, missing(element, e, now[at], loose)...)
		}
		return all
	}
	if was == is || loose(path) && fmt.Sprintf("%T", was) == fmt.Sprintf("%T", is) {
		return nil
	}
	return changed
}

// identity is the name by which an element of an array is known, or "".
func identity(element any) string {
	fields, ok := element.(map[string]any)
	if !ok {
		return ""
	}
	if spec, ok := fields["spec"].(map[string]any); ok {
		fields = spec
	}
	name, _ := fields["name"].(string)
	return name
}
