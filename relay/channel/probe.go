package channel

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
)

// A probe asks whether a new client would be admitted, and its write be accepted. It enters at a port of clients with an
// ALPN name of its own, proves its key, and sends a ProbeQuestion. The connection ends with the insight.ProbeAnswer.
//
// A probe also offers Protocol, which an older node selects. So that node is recognized, and logs no failed handshake.
const (
	probePrefix = "redoubt-admission/" // with a slash, which no server name in a client's hello has
	// probeByKey asks the server to show its key of the channel, and probeByCertificate the certificate that clients get.
	probeByKey         = probePrefix + "1"
	probeByCertificate = probePrefix + "tls-1"

	maxProbeMessage = 4 << 10
)

// ProbeQuestion describes the client that a probe stands for.
type ProbeQuestion struct {
	// For is the key of the observer for which a relay asks. Only the node checks it.
	For string `json:"for,omitempty"`
	// Client is how that relay would forward a client. It is nil for a client of the node's own port.
	Client *Passed `json:"client,omitempty"`
}

// BeginsProbe reports whether a connection's first bytes are those of a probe. That proves nothing about the peer.
func BeginsProbe(first []byte) bool {
	return len(first) > 0 && first[0] == RecordHandshake && bytes.Contains(first, []byte(probePrefix))
}

// IsProbe reports whether a connection continues with a ProbeQuestion.
func IsProbe(s tls.ConnectionState) bool { return strings.HasPrefix(s.NegotiatedProtocol, probePrefix) }

// ForProbes returns a server's configuration for probes. own has its key of the channel, and clients is nil on a
// plain port. The handshake accepts any key, which the caller must check.
func ForProbes(own, clients *tls.Config) *tls.Config {
	showing := func(from *tls.Config, protocol string) *tls.Config {
		return &tls.Config{
			Certificates: from.Certificates, NextProtos: []string{protocol}, ClientAuth: tls.RequireAnyClientCert,
			MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true,
		}
	}
	config := showing(own, probeByKey)
	config.GetConfigForClient = func(h *tls.ClientHelloInfo) (*tls.Config, error) {
		switch {
		case clients != nil && slices.Contains(h.SupportedProtos, probeByCertificate):
			return showing(clients, probeByCertificate), nil
		case slices.Contains(h.SupportedProtos, probeByKey):
			return config, nil
		}
		return nil, nil
	}
	return config
}

// AnswerProbe reads a probe's question, and sends the result of answer.
func AnswerProbe(nc net.Conn, answer func(ProbeQuestion) insight.ProbeAnswer) error {
	var q ProbeQuestion
	if err := json.NewDecoder(io.LimitReader(nc, maxProbeMessage)).Decode(&q); err != nil {
		return err
	}
	a := answer(q)
	a.Detail = a.Detail[:min(len(a.Detail), maxProbeMessage/8)] // JSON may need six bytes for one
	return json.NewEncoder(nc).Encode(a)
}

// ProbeTarget is a port of a node or a relay.
type ProbeTarget struct {
	Addr string
	// Roots and Name verify the certificate that clients get.
	Roots *x509.CertPool
	Name  string
	// Key verifies the server if Roots is nil. Without either, any server is believed, as by a plain client.
	Key string
}

// Probe asks a question on a new connection, until ctx ends.
func (i *Identity) Probe(ctx context.Context, to ProbeTarget, q ProbeQuestion) (a insight.ProbeAnswer) {
	nc, err := i.dialer.DialContext(ctx, "tcp", to.Addr)
	if err != nil {
		if call, ok := errors.AsType[*os.SyscallError](err); ok {
			return probeFailure(insight.Down, "cannot connect to %s: %v", to.Addr, call.Err)
		}
		return probeFailure(insight.Down, "cannot connect: %v", err)
	}
	defer nc.Close()
	defer context.AfterFunc(ctx, func() { nc.Close() })()
	protocol := probeByKey
	if to.Roots != nil {
		protocol = probeByCertificate
	}
	greeted := &greeting{Conn: nc}
	t := tls.Client(greeted, &tls.Config{
		Certificates: []tls.Certificate{i.cert}, NextProtos: []string{protocol, Protocol}, MinVersion: tls.VersionTLS13,
		// Without a post-quantum key share, the hello fits the server's first read. Nothing secret follows.
		CurvePreferences:   []tls.CurveID{tls.X25519},
		InsecureSkipVerify: true, // check verifies the server, and tells the causes apart
	})
	if err = t.Handshake(); err == nil {
		if a = to.check(t.ConnectionState()); a.Outcome != "" {
			return a
		}
		if err = json.NewEncoder(t).Encode(q); err == nil {
			err = json.NewDecoder(io.LimitReader(t, maxProbeMessage)).Decode(&a)
		}
	}
	switch {
	case err == nil:
		return a
	case strings.HasPrefix(greeted.text, "-ERR "+ErrFull.Error()) && to.Key == "":
		return probeFailure(insight.RelayFull, "%v", ErrFull)
	case strings.HasPrefix(greeted.text, "-ERR "+ErrFull.Error()):
		return probeFailure(insight.MaxClients, "%v", ErrFull)
	case greeted.text != "" && greeted.text[0] != RecordHandshake:
		return probeFailure(insight.Down, "%s answers %q, so another program may have the port", to.Addr, greeted.text)
	case ctx.Err() != nil:
		return probeFailure(insight.Down, "%s accepts connections but does not answer: the process is frozen, or another program has the port", to.Addr)
	}
	return probeFailure(insight.Down, "%s closes connections: the process is stopping, or another program has the port", to.Addr)
}

// check returns the zero value if the server is the expected one, and can be asked.
func (to ProbeTarget) check(s tls.ConnectionState) insight.ProbeAnswer {
	foreign := probeFailure(insight.Down, "another program answers at %s", to.Addr)
	if to.Roots == nil || s.NegotiatedProtocol == Protocol {
		if s.NegotiatedProtocol == "" || to.Key != "" && to.Key != PeerKey(s) {
			return foreign
		}
	} else if err := to.verify(s.PeerCertificates); err != nil {
		if !IsProbe(s) { // only a valid certificate tells an older relay from another program
			return probeFailure(insight.Down, "another program may have the port: %s shows an invalid certificate: %v", to.Addr, err)
		}
		if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
			return probeFailure(insight.CertificateDates, "%v", err)
		}
		return probeFailure(insight.Certificate, "%v", err)
	}
	if !IsProbe(s) {
		return probeFailure(insight.Unknown, "%s runs an earlier version", to.Addr)
	}
	return insight.ProbeAnswer{}
}

func (to ProbeTarget) verify(chain []*x509.Certificate) error {
	options := x509.VerifyOptions{Roots: to.Roots, DNSName: to.Name, Intermediates: x509.NewCertPool()}
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	_, err := chain[0].Verify(options)
	return err
}

func probeFailure(o insight.Outcome, format string, args ...any) insight.ProbeAnswer {
	return insight.ProbeAnswer{Verdict: insight.Verdict{Outcome: o, Detail: fmt.Sprintf(format, args...)}}
}

// greeting keeps the first bytes that a server has sent. crypto/tls keeps too few to tell error replies apart.
type greeting struct {
	net.Conn
	text string
}

func (g *greeting) Read(b []byte) (int, error) {
	const enough = 40
	n, err := g.Conn.Read(b)
	if g.text == "" {
		g.text = string(b[:min(n, enough)])
	}
	return n, err
}
