package agent

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
)

// probeTimeout is how long a node has to answer.
const probeTimeout = 2 * time.Second

// checker checks nodes and the relay. The agent has no login on a node, so it avoids
// commands that the node would count as errors, such as an unauthenticated PING.
type checker struct {
	site site
	dir  string // of nodes
}

// Probe implements prober. A node must answer on its client port. Until it has served once, it
// must also have loaded its data.
func (c checker) Probe(ctx context.Context, a fleet.Assignment, hasServed bool) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	dir := folder(filepath.Join(c.dir, a.Node))
	if a.Relay {
		if len(dir.metrics()) > maxSocket {
			return nil // it has no socket, so a running process must suffice
		}
		return checkHealth(ctx, dir)
	}
	if err := c.send(ctx, a, "QUIT"); err != nil || hasServed { // QUIT needs no login
		return err
	}
	err := checkHealth(ctx, dir)
	if errors.Is(err, errNoSocket) {
		return c.send(ctx, a, "PING")
	}
	return err
}

// send sends a command without arguments on a new connection, and checks the reply.
func (c checker) send(ctx context.Context, a fleet.Assignment, command string) error {
	conn, err := c.dial(ctx, a)
	if err != nil {
		return err
	}
	defer conn.Close()
	deadline, _ := ctx.Deadline()
	if err := conn.SetDeadline(deadline); err != nil {
		return err
	}
	if _, err := io.WriteString(conn, command+"\r\n"); err != nil {
		return err
	}
	return checkReply(conn)
}

// checkReply reads a reply. Any error reply but LOADING still shows that the node serves.
func checkReply(from io.Reader) error {
	reply, err := respreply.NewReader(from).Next()
	switch {
	case err != nil:
		return err
	case respreply.Code(reply.Err) == "LOADING":
		return errors.New("it is loading its data")
	case reply.Err == nil && reply.String() != "OK" && reply.String() != "PONG":
		return fmt.Errorf("unexpected reply %.100q", reply.String())
	}
	return nil
}

// errNoSocket: a process does not listen on the metrics socket in its folder.
var errNoSocket = errors.New("no metrics socket")

// checkHealth queries /healthz on a process's metrics socket.
func checkHealth(ctx context.Context, dir folder) error {
	client := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, "unix", dir.metrics())
			if err != nil {
				return nil, fmt.Errorf("%w: %w", errNoSocket, err)
			}
			return conn, nil
		},
	}}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://localhost/healthz", nil)
	if err != nil {
		return err
	}
	resp, err := client.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("it responds with %s", resp.Status)
	}
	return nil
}

func (c checker) dial(ctx context.Context, a fleet.Assignment) (net.Conn, error) {
	if a.TLS == nil {
		return (&net.Dialer{}).DialContext(ctx, "tcp", c.site.listen(a))
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: c.site.Address, NextProtos: []string{tlsfiles.ProbeProtocol}}
	config.CurvePreferences = []tls.CurveID{tls.X25519, tls.CurveP256} // a post-quantum key would protect nothing here
	if a.TLS.CA != "" {
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM([]byte(a.TLS.CA)) {
			return nil, errors.New("its CA certificate is not valid PEM")
		}
	}
	return (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", c.site.listen(a))
}
