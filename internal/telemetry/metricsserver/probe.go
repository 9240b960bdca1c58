package metricsserver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// ErrAddress says that no Server can be at an address.
var ErrAddress = errors.New("neither host:port nor unix:path")

const (
	probeTimeout = 5 * time.Second
	probePause   = 100 * time.Millisecond
	maxReason    = 512 // bytes
)

// Probe returns nil when the Server with this Config.Addr is healthy, or becomes so within wait.
// Otherwise it returns the last reason.
func Probe(ctx context.Context, addr string, wait time.Duration) error {
	network := "unix"
	target, isPath := strings.CutPrefix(addr, UnixPrefix)
	if !isPath {
		network = "tcp"
		_, port, _ := net.SplitHostPort(addr) // without a port on failure
		if _, err := strconv.ParseUint(port, 10, 16); err != nil {
			return fmt.Errorf("%q is %w", addr, ErrAddress)
		}
	}
	// A bare transport takes no proxy from the environment and follows no redirect.
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{Timeout: probeTimeout}).DialContext(ctx, network, target)
	}}
	for end := time.Now().Add(wait); ; {
		err := askHealth(ctx, transport)
		if err == nil {
			return nil
		}
		if !time.Now().Before(end) {
			return fmt.Errorf("%s is not healthy: %w", addr, err)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(probePause):
		}
	}
}

func askHealth(ctx context.Context, transport http.RoundTripper) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://localhost/healthz", nil)
	if err != nil {
		return err
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return fmt.Errorf("%w; check that the process is running with this --metrics-listen address", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusOK {
		return nil
	}
	reason, _ := io.ReadAll(io.LimitReader(resp.Body, maxReason)) // the status says enough without it
	return fmt.Errorf("status %d, %q", resp.StatusCode, strings.TrimSpace(string(reason)))
}
