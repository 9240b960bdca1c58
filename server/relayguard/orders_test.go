package relayguard

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
)

func TestOrders(t *testing.T) {
	t.Chdir(t.TempDir()) // a socket's path must be short
	route := Route(func(clusters []string, period time.Duration) map[string]string {
		return map[string]string{clusters[0]: period.String()}
	})
	for socket, routes := range map[string][]metricsserver.Route{"current": {route}, "older": nil} {
		mux := http.NewServeMux()
		for _, r := range routes {
			mux.Handle(r.Pattern, r.Handler)
		}
		server := httptest.Server{Listener: listen(t, socket), Config: &http.Server{Handler: mux}}
		server.Start()
		closed, err := sendOrder(t.Context(), socket, []string{"shop"})
		if obeys := routes != nil; (err == nil) != obeys || (closed["shop"] == "10s") != obeys {
			t.Errorf("%s: %v, %v", socket, closed, err)
		}
		server.Close()
	}

	defer listen(t, "frozen").Close()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := sendOrder(ctx, "frozen", nil); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("frozen: %v", err)
	}

	overTCP, response := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{}), httptest.NewRecorder()
	route.Handler.ServeHTTP(response, httptest.NewRequestWithContext(overTCP, http.MethodPut, orderPath, strings.NewReader(`{"clusters":["shop"]}`)))
	if response.Code != http.StatusNotFound {
		t.Errorf("an order at a port for metrics got %d", response.Code)
	}
}

func listen(t *testing.T, socket string) net.Listener {
	ln, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	return ln
}
