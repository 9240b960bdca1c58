package peer

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/net/lookup"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
)

const (
	dialTimeout   = 5 * time.Second
	statusTimeout = 2 * time.Second
)

// Client calls other servers.
type Client struct {
	transport *http.Transport
	caFile    string
}

// NewClient returns a client that authenticates as the machine in dir.
func NewClient(dir home.Dir) Client {
	files := tlsfiles.Client{CAFile: dir.Path(home.PeerCA), CertFile: dir.Path(home.PeerCert), KeyFile: dir.Path(home.PeerCert)}
	c := newClient(files.Dial)
	c.caFile = files.CAFile
	return c
}

func newClient(dial func(ctx context.Context, network, addr string) (net.Conn, error)) Client {
	return Client{transport: &http.Transport{IdleConnTimeout: 30 * time.Second, DialTLSContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, dialTimeout)
		defer cancel()
		return dial(ctx, network, addr)
	}}}
}

// Close closes the connections.
func (c Client) Close() { c.transport.CloseIdleConnections() }

// Call sends the request to a machine.
func (route Route[In, Out]) Call(ctx context.Context, c Client, to roster.Machine, in In) (Out, error) {
	return route.call(ctx, c, to.ServerAddr(), to.ID, in)
}

func (route Route[In, Out]) call(ctx context.Context, c Client, addr, id string, in In) (out Out, err error) {
	body, err := json.Marshal(in)
	if err != nil {
		return out, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+addr+string(route), bytes.NewReader(body))
	if err != nil {
		return out, err
	}
	request.Header.Set(targetHeader, id)
	r, err := c.transport.RoundTrip(request)
	if err != nil {
		return out, fmt.Errorf("server at %s: %w", addr, err)
	}
	defer r.Body.Close()
	if body, err = io.ReadAll(r.Body); err != nil {
		return out, fmt.Errorf("server at %s: %w", addr, err)
	}
	if r.StatusCode == http.StatusNotFound {
		return out, fmt.Errorf("server at %s: %w", addr, ErrUnknownRoute)
	}
	if r.StatusCode != http.StatusOK {
		f := failure{Message: "server at " + addr + ": " + r.Status}
		_ = json.Unmarshal(body, &f) // otherwise the status is the message
		return out, f.err()
	}
	err = json.Unmarshal(body, &out)
	return out, err
}

// Survey asks all machines of a view for their status. absence is that of the newest NotListedError.
func (c Client) Survey(ctx context.Context, v roster.View) (s roster.Survey, absence roster.Absence) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	s = roster.Survey{View: v, Statuses: map[string]roster.Status{}}
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, m := range v.Machines {
		all.Go(func() {
			status, err := Status.Call(ctx, c, m, None{})
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				s.Statuses[m.ID] = status
			} else if e, ok := errors.AsType[*NotListedError](err); ok && cmp.Or(cmp.Compare(e.Generation, absence.Generation), cmp.Compare(e.RemovedAt, absence.RemovedAt)) > 0 {
				absence = e.Absence
			}
		})
	}
	all.Wait()
	return s, absence
}

// pinned connects to any server whose certificate is from the CA with the given fingerprint. With anyDate, it need
// not be valid now, and nothing secret may be sent.
func pinned(fingerprint string, anyDate bool) *tls.Dialer {
	return &tls.Dialer{Config: &tls.Config{
		MinVersion:         tls.VersionTLS13,
		InsecureSkipVerify: true, // VerifyConnection replaces the system's CAs and the host name
		VerifyConnection: func(s tls.ConnectionState) error {
			ca := s.PeerCertificates[len(s.PeerCertificates)-1]
			if roster.Fingerprint(ca) != fingerprint {
				return roster.Refusal("its CA does not match the join token: the token is wrong or belongs to another installation, or this is not the port for joins")
			}
			leaf, options := s.PeerCertificates[0], x509.VerifyOptions{Roots: pool(ca)}
			if anyDate {
				options.CurrentTime = leaf.NotBefore
			}
			_, err := leaf.Verify(options)
			return err
		},
	}}
}

// byName is d.DialContext for an address that may have a name. A lookup that outlasts dialTimeout serves the next attempt.
func byName(d *tls.Dialer) func(ctx context.Context, network, addr string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		return lookup.Dialer{}.DialTLS(ctx, network, addr, d.Config)
	}
}

// RequestJoin registers a machine through the server at addr.
func RequestJoin(ctx context.Context, addr string, t roster.Token, m roster.Machine, version string) (Welcome, error) {
	c := newClient(byName(pinned(t.CA, false)))
	defer c.Close()
	return Join.call(ctx, c, addr, "", JoinRequest{Secret: t.Secret, Machine: m, Version: version})
}

// Running returns the names of the machines at whose address a server of this CA answers.
func Running(ctx context.Context, ca *x509.Certificate, machines []roster.Machine) []string {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	names := make([]string, len(machines))
	var all sync.WaitGroup
	for i, m := range machines {
		all.Go(func() {
			if conn, err := pinned(roster.Fingerprint(ca), true).DialContext(ctx, "tcp", m.ServerAddr()); err == nil {
				names[i] = m.Name
				_ = conn.Close() // nothing was sent
			}
		})
	}
	all.Wait()
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" })
}
