package agent

import (
	"bufio"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
)

func TestCheckReply(t *testing.T) {
	for reply, want := range map[string]string{
		"+PONG": "", "+OK": "", "-NOAUTH Authentication required.": "", "-ERR max number of clients reached": "",
		"-LOADING Redis is loading the dataset in memory": "it is loading its data",
		"": "EOF", ":1": "unexpected reply", "HTTP/1.1 400 Bad Request": "not the Redis protocol",
	} {
		err := checkReply(strings.NewReader(reply + "\r\n"))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", reply, err)
		}
	}
}

// fakeNode answers one command per connection. It accepts QUIT and refuses all else.
type fakeNode struct {
	fleet.Assignment
	refused atomic.Int64
}

func startFakeNode(t *testing.T, l net.Listener, refusal string) *fakeNode {
	t.Helper()
	n := &fakeNode{Assignment: fleet.Assignment{Node: "n", Port: l.Addr().(*net.TCPAddr).Port}}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			if asked, err := bufio.NewReader(c).ReadString('\n'); asked == "QUIT\r\n" {
				c.Write([]byte("+OK\r\n")) // what did not arrive fails the probe
			} else if err == nil {
				n.refused.Add(1)
				c.Write([]byte(refusal + "\r\n"))
			}
			c.Close()
		}
	}()
	t.Cleanup(func() { l.Close(); <-done })
	return n
}

func listenLocally(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	return l
}

const noAuth = "-NOAUTH Authentication required."

var localSite = site{Address: "127.0.0.1", Bind: "127.0.0.1"}

func TestProbeCausesNoErrorReplies(t *testing.T) {
	t.Chdir(t.TempDir()) // keeps the socket's path short
	must(t, os.Mkdir("n", 0o700))
	c, n := checker{site: localSite, dir: "."}, startFakeNode(t, listenLocally(t), noAuth)
	var loaded atomic.Bool
	health, err := metricsserver.Start(t.Context(), metricsserver.Config{
		Addr: metricsserver.UnixPrefix + folder("n").metrics(), Metrics: metricsserver.NewRegistry(),
		Healthy: func() error {
			if !loaded.Load() {
				return errors.New("loading")
			}
			return nil
		},
	})
	must(t, err)
	defer health.Close()
	if err := c.Probe(t.Context(), n.Assignment, false); err == nil {
		t.Error("a node serves before it has loaded its data")
	}
	must(t, c.Probe(t.Context(), n.Assignment, true)) // a reload does not take it out of service
	loaded.Store(true)
	must(t, c.Probe(t.Context(), n.Assignment, false))
	must(t, health.Close())
	must(t, c.Probe(t.Context(), n.Assignment, true))
	if got := n.refused.Load(); got != 0 {
		t.Errorf("the node refused %d commands", got)
	}
}

func TestProbeWithoutMetricsSocket(t *testing.T) {
	c := checker{site: localSite, dir: t.TempDir()}
	a := startFakeNode(t, listenLocally(t), noAuth).Assignment
	must(t, c.Probe(t.Context(), a, false))
	if err := c.Probe(t.Context(), startFakeNode(t, listenLocally(t), "-LOADING data").Assignment, false); err == nil {
		t.Error("a node serves before it has loaded its data")
	}

	cert, key := selfSigned(t)
	pair, err := tls.X509KeyPair([]byte(cert), []byte(key))
	must(t, err)
	b := startFakeNode(t, tls.NewListener(listenLocally(t), &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12}), noAuth).Assignment
	b.TLS = &fleet.TLS{Certificate: cert, Key: key, CA: cert}
	must(t, c.Probe(t.Context(), b, false))
	other, _ := selfSigned(t)
	b.TLS = &fleet.TLS{CA: other}
	if err := c.Probe(t.Context(), b, true); err == nil {
		t.Error("a certificate of another CA is accepted")
	}
	a.TLS = b.TLS
	if err := c.Probe(t.Context(), a, true); err == nil {
		t.Error("a plain port is accepted where TLS is required")
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := c.Probe(ctx, a, true); err == nil {
		t.Error("no error after the context has ended")
	}
}

func selfSigned(t *testing.T) (certPEM, keyPEM string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	must(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})),
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}))
}
