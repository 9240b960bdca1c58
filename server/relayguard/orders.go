package relayguard

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"time"

	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
)

const (
	orderPath = "/closed-ports"
	// orderLasts is how long a relay keeps ports closed without hearing from its server.
	orderLasts = 10 * time.Second
	maxOrder   = 1 << 20
)

// order names all clusters whose port is to be closed.
type order struct {
	Clusters []string `json:"clusters"`
}

// receipt has the address for probes of each cluster whose port is closed.
type receipt struct {
	Closed map[string]string `json:"closed"`
}

// Route is the relay's side. It takes orders only on a Unix socket, which is private to the relay's user.
func Route(withdraw func(clusters []string, period time.Duration) map[string]string) metricsserver.Route {
	return metricsserver.Route{Pattern: "PUT " + orderPath, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, private := r.Context().Value(http.LocalAddrContextKey).(*net.UnixAddr); !private {
			http.NotFound(w, r)
			return
		}
		var o order
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxOrder)).Decode(&o); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		_ = json.NewEncoder(w).Encode(receipt{withdraw(o.Clusters, orderLasts)}) // the server repeats its order
	})}
}

// sendOrder is the server's side. An older relay refuses the order, and keeps its ports open.
func sendOrder(ctx context.Context, socket string, clusters []string) (closed map[string]string, _ error) {
	body, err := json.Marshal(order{clusters})
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://localhost"+orderPath, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	transport := http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, errors.New(response.Status)
	}
	var r receipt
	err = json.NewDecoder(response.Body).Decode(&r)
	return r.Closed, err
}
