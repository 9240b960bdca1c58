// Package channel is how the nodes of a cluster reach each other.
//
// There is no port of its own: a node connects to where another one serves clients and speaks TLS
// 1.3 there, with an ALPN name that no client has. Each side knows the other by its key, which
// every process makes anew and publishes in etcd (etcdfence.NodeInfo): who may write there has the
// cluster anyway. Data of the log never comes this way. Sidecars have no such key, and no more rights than a client.
//
// The node that connects says first what it wants, in a line of JSON (Passed), and goes on once it
// was answered "ok".
package channel

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"strings"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/lookup"
	"github.com/redoubtdb/redoubt/internal/net/tlsconn"
	"github.com/redoubtdb/redoubt/relay/cluster"
	"github.com/redoubtdb/redoubt/relay/resume"
)

// Protocol is the ALPN name by which a node is told from a client.
const Protocol = "redoubt-node/1"

// RecordHandshake is the first byte of whoever speaks TLS; no command begins with it.
const RecordHandshake = 0x16

// maxHello is how long the first line may be. A token is in base64 there.
const maxHello = MaxState*4/3 + 4<<10

// Dialer opens connections, as net.Dialer does.
type Dialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// Identity is the key of one process.
type Identity struct {
	cert   tls.Certificate
	key    string
	dialer Dialer
}

// NewIdentity makes a key for a process that connects over TCP.
func NewIdentity() (*Identity, error) { return NewIdentityOn(lookup.Dialer{}) }

// NewIdentityOn makes a key for a process that connects through dialer.
func NewIdentityOn(dialer Dialer) (*Identity, error) {
	priv, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("channel: %w", err)
	}
	// Nobody looks at more than the key; a certificate has to have these.
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, priv.Public(), priv)
	if err != nil {
		return nil, fmt.Errorf("channel: %w", err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("channel: %w", err)
	}
	return &Identity{cert: tls.Certificate{Certificate: [][]byte{der}, PrivateKey: priv, Leaf: leaf}, key: fingerprint(leaf), dialer: dialer}, nil
}

// fingerprint is a key's SHA-256.
func fingerprint(c *x509.Certificate) string {
	sum := sha256.Sum256(c.RawSubjectPublicKeyInfo)
	return base64.RawStdEncoding.EncodeToString(sum[:])
}

// Key is what others know the process by.
func (i *Identity) Key() string { return i.key }

// PeerKey is the key of the other side of a connection of the channel.
func PeerKey(s tls.ConnectionState) string { return fingerprint(s.PeerCertificates[0]) }

// errStranger: the other side is no node of this cluster, or not any more.
var errStranger = errors.New("channel: the peer's key is not registered in etcd")

// OtherProcess reports whether Dial has failed because a process with another key has answered.
func OtherProcess(err error) bool { return errors.Is(err, errStranger) }

// config accepts whoever has a key that known says yes to.
func (i *Identity) config(known func(key string) bool) *tls.Config {
	return &tls.Config{
		Certificates: []tls.Certificate{i.cert}, NextProtos: []string{Protocol}, MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true,
		// In the place of authorities and names, for both sides.
		InsecureSkipVerify: true, ClientAuth: tls.RequireAnyClientCert,
		VerifyConnection: func(s tls.ConnectionState) error {
			if len(s.PeerCertificates) == 0 || s.NegotiatedProtocol != Protocol || !known(fingerprint(s.PeerCertificates[0])) {
				return errStranger
			}
			return nil
		},
	}
}

// Accepting is the configuration of the side that is connected to.
func (i *Identity) Accepting(known func(key string) bool) *tls.Config { return i.config(known) }

// Dial connects to the node that serves clients at addr and has a key.
func (i *Identity) Dial(ctx context.Context, addr, key string) (*tls.Conn, error) {
	return dial(ctx, i, addr, key, func(ctx context.Context, nc net.Conn, cfg *tls.Config) (*tls.Conn, error) {
		conn := tls.Client(nc, cfg)
		return conn, conn.HandshakeContext(ctx)
	})
}

// DialForLoop is Dial for a connection that an event loop can serve.
func (i *Identity) DialForLoop(ctx context.Context, addr, key string) (*tlsconn.Conn, error) {
	return dial(ctx, i, addr, key, tlsconn.Connect)
}

// ErrFull reports a node that has reached maxclients.
var ErrFull = errors.New("max number of clients reached")

// dialAttempts allows for a full node that takes a link for a silent client, because its first bytes were late.
const dialAttempts = 3

// explainHandshake replaces the error of a handshake that a node has answered with an error reply, of which
// crypto/tls keeps five bytes. A node sends only these two replies before it has read a command.
func explainHandshake(err error) error {
	if record, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		switch string(record.RecordHeader[:]) {
		case "-ERR ":
			return ErrFull
		case "-DENI":
			return errors.New("the node is in protected mode and accepts only local connections")
		}
	}
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		return fmt.Errorf("%w: %w", errDropped, err)
	}
	return err
}

// errDropped is how a TLS port refuses a connection before the handshake.
var errDropped = errors.New("the node closed the connection; it may be stopping, at maxclients or in protected mode")

func dial[C any](ctx context.Context, i *Identity, addr, key string, handshake func(context.Context, net.Conn, *tls.Config) (*C, error)) (conn *C, err error) {
	for range dialAttempts {
		if conn, err = dialOnce(ctx, i, addr, key, handshake); !errors.Is(err, ErrFull) && !errors.Is(err, errDropped) {
			break
		}
	}
	return conn, err
}

func dialOnce[C any](ctx context.Context, i *Identity, addr, key string, handshake func(context.Context, net.Conn, *tls.Config) (*C, error)) (*C, error) {
	if key == "" {
		return nil, errStranger
	}
	nc, err := i.dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("channel to %s: %w", addr, err)
	}
	cfg := i.config(func(k string) bool { return k == key })
	cfg.ServerName, _, _ = net.SplitHostPort(addr) // the dialer has accepted the address
	conn, err := handshake(ctx, nc, cfg)
	if err != nil {
		nc.Close()
		return nil, fmt.Errorf("channel to %s: %w", addr, explainHandshake(err))
	}
	return conn, nil
}

// Passed says that what follows is the conversation of a client that has reached another node.
type Passed struct {
	Epoch  int64  `json:"epoch"`            // the term that is meant; 0: any node will do, for reads
	Client string `json:"client"`           // the client's address
	Local  string `json:"local"`            // the one that it has reached
	TLS    bool   `json:"tls,omitempty"`    // it came over TLS
	Reader bool   `json:"reader,omitempty"` // it wants to read from a replica
	// Cluster is a client of the cluster endpoint, which any node in cluster mode serves. Epoch is then NoTerm.
	Cluster bool `json:"cluster,omitempty"`
	// State is what the client had set where it was served before (engine.State); nothing: it is new.
	State json.RawMessage `json:"state,omitempty"`
	// Resumable offers a resumable link. An older node ignores it, and answers "ok".
	Resumable bool `json:"resumable,omitempty"`
	// Resume continues a connection whose link has broken. It comes with Resumable, and without State.
	Resume *resume.Request `json:"resume,omitempty"`
	// Shared offers to carry this client and others as streams of the link (package mux), each of which begins with a
	// Passed of its own. A node that declines, or is older, serves the client on the link itself.
	Shared bool `json:"shared,omitempty"`
	// Messages is no client, but asks for the messages that are published during a term. Epoch is then NoTerm.
	Messages int64 `json:"messages,omitempty"`
	// Markers, After and Acks come with Messages; see broker.StreamRequest.
	Markers bool  `json:"markers,omitempty"`
	After   int64 `json:"after,omitempty"`
	Acks    bool  `json:"acks,omitempty"`
	// Feed is no client either, but asks for messages by channel (package feed). Epoch is then NoTerm.
	Feed      bool `json:"feed,omitempty"`
	SameShard bool `json:"same_shard,omitempty"` // comes with Feed
	Numbered  bool `json:"numbered,omitempty"`   // comes with Feed; see broker.FeedRequest
	// Search is not a client either, and continues with FT requests (package fanout). Epoch is then NoTerm.
	Search bool `json:"search,omitempty"`
	// Observe is no client either, but goes on with questions (package insight). Epoch is then NoTerm.
	Observe bool `json:"observe,omitempty"`
	// Import is an observer that goes on as a client of the primary, without login or frames. Epoch is then NoTerm.
	Import bool `json:"import,omitempty"`
	// Actor, with Import, is on whose behalf the observer connects. The log records it as the user.
	Actor string `json:"actor,omitempty"`
	// Tool is an observer that continues as a client of this node, with a login and without frames. Epoch is then NoTerm.
	Tool bool `json:"tool,omitempty"`
	// Watch is a sidecar that asks for the shard's nodes and this node's role (package discovery). Epoch is then NoTerm.
	Watch bool `json:"watch,omitempty"`
	// Directory, with Watch, also asks for the nodes of the other shards.
	Directory bool `json:"directory,omitempty"`
	// Ports makes a sidecar's client a cluster client, which follows the primary of Shard. Older nodes would ignore
	// both, so they are sent only to a node that has answered Directory.
	Ports *cluster.Ports `json:"ports,omitempty"`
	Shard int            `json:"shard,omitempty"`
	// Login is for a sidecar's new client. Older nodes would ignore it, so Negotiate requires a confirmation.
	Login *Login `json:"login,omitempty"`
}

// NoTerm is an epoch that nobody leads: a node that does not know what is asked for refuses it.
const NoTerm = -1

// ErrRefused: the other node does not take the client, for instance as it is not the primary any
// more.
var ErrRefused = errors.New("channel: refused")

// ErrNotPrimary refuses a request that was meant for the primary.
var ErrNotPrimary = errors.New("this node does not lead the epoch")

// ErrRevoked refuses a stream of a shared link that would not pass its handshake now.
var ErrRevoked = errors.New("the link's key or certificate is no longer accepted")

// Pass asks for a client to be served.
func Pass(nc net.Conn, p Passed) error {
	_, err := Negotiate(nc, p)
	return err
}

// Mode is how a connection continues after the node's answer.
type Mode uint8

// A node chooses Plain unless another mode was offered.
const (
	Plain Mode = iota
	Resumable
	Shared
)

const answerShared = "ok shared"

// AnswerShared accepts Passed.Shared.
func AnswerShared(nc net.Conn) error { return Answer(nc, answerShared) }

// Negotiate is Pass, and returns which of p's offers the node has accepted.
func Negotiate(nc net.Conn, p Passed) (Mode, error) {
	b, err := json.Marshal(p)
	if err != nil {
		return Plain, err
	}
	// A full node answers and closes a stream without reading it.
	if _, err := nc.Write(append(b, '\n')); err != nil && !errors.Is(err, syscall.EPIPE) {
		return Plain, err
	}
	answer, err := ReadLine(nc, maxHello)
	if err == nil && p.Login != nil {
		answer, err = confirmLogin(answer)
	}
	switch {
	case err != nil, answer == "ok":
		return Plain, err
	case answer == answerResumable && p.Resumable:
		return Resumable, nil
	case answer == answerShared && p.Shared:
		return Shared, nil
	case answer == ErrNotPrimary.Error():
		return Plain, fmt.Errorf("%w: %w", ErrRefused, ErrNotPrimary)
	case answer == ErrRevoked.Error():
		return Plain, fmt.Errorf("%w: %w", ErrRefused, ErrRevoked)
	case answer == ErrFull.Error(), answer == "-ERR "+ErrFull.Error()+"\r": // a sidecar is refused like a client
		return Plain, fmt.Errorf("%w: %w", ErrRefused, ErrFull)
	}
	return Plain, fmt.Errorf("%w: %s", ErrRefused, answer)
}

// Receive reads what the other node wants.
func Receive(nc net.Conn) (Passed, error) { return receive(nc, maxHello) }

func receive(nc net.Conn, limit int) (Passed, error) {
	var p Passed
	line, err := ReadLine(nc, limit)
	if err == nil {
		err = json.Unmarshal([]byte(line), &p)
	}
	if err == nil {
		if _, _, err = net.SplitHostPort(p.Client); err == nil {
			_, _, err = net.SplitHostPort(p.Local)
		}
	}
	if err != nil {
		return p, fmt.Errorf("channel: read the peer's request: %w", err)
	}
	return p, nil
}

// Answer takes the client, or refuses it for a reason.
func Answer(nc net.Conn, refused string) error {
	if refused == "" {
		refused = "ok"
	}
	_, err := io.WriteString(nc, strings.ReplaceAll(refused, "\n", " ")+"\n")
	return err
}

// ReadLine reads one line without reading ahead, because the caller continues with another protocol.
func ReadLine(nc net.Conn, limit int) (string, error) {
	if st, ok := nc.(interface{ LineLength() int }); ok {
		if n := st.LineLength(); 0 < n && n <= limit {
			line := make([]byte, n)
			_, err := io.ReadFull(nc, line)
			return string(line[:n-1]), err
		}
	}
	var line []byte
	for b := make([]byte, 1); len(line) < limit; line = append(line, b[0]) {
		if _, err := io.ReadFull(nc, b); err != nil {
			return "", err
		}
		if b[0] == '\n' {
			return string(line), nil
		}
	}
	return "", fmt.Errorf("a first line of more than %d bytes", limit)
}
