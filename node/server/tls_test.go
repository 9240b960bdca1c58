package server

import (
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/flow"
)

// certificate returns a server's certificate for 127.0.0.1, and the pool that trusts it.
func certificate(t *testing.T) (tls.Certificate, *x509.CertPool) {
	t.Helper()
	ca, err := pki.NewAuthority("test CA", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	issued, err := ca.Issue(pki.Request{Name: "server", IPs: []net.IP{net.IPv4(127, 0, 0, 1)}, Server: true}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(issued.CertPEM, issued.KeyPEM)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(ca.Certificate())
	return pair, pool
}

// countingKey notes how many handshakes sign at the same time.
type countingKey struct {
	crypto.Signer
	now, most atomic.Int64
}

func (k *countingKey) Sign(rand io.Reader, digest []byte, o crypto.SignerOpts) ([]byte, error) {
	n := k.now.Add(1)
	defer k.now.Add(-1)
	for most := k.most.Load(); n > most && !k.most.CompareAndSwap(most, n); most = k.most.Load() {
	}
	for range 1000 {
		runtime.Gosched() // let others in, if they may
	}
	return k.Signer.Sign(rand, digest, o)
}

// TestTLSHandshakesCompute: however many handshakes there are, no more compute at
// the same time than have slots.
func TestTLSHandshakesCompute(t *testing.T) {
	pair, pool := certificate(t)
	key := &countingKey{Signer: pair.PrivateKey.(crypto.Signer)}
	pair.PrivateKey = key
	config := &tls.Config{Certificates: []tls.Certificate{pair}}
	for _, slots := range []int{1, 3} {
		key.most.Store(0)
		all := make(chan struct{}, slots)
		var wg sync.WaitGroup
		for range 32 {
			here, there := net.Pipe()
			wg.Go(func() {
				defer here.Close()
				nc := newTLSConn(here, config, all)
				srv := &Server{cfg: &Settings{}, engine: new(engine.Engine)}
				cn := &conn{srv: srv, nc: nc}
				cn.mem.Open(flow.NewBudget(srv.cfg.ClientMemory, func() {}))
				if err := cn.handshake(nc, time.Minute); err != nil {
					t.Error(err)
				}
				if held := cn.mem.Size(); held != 0 {
					t.Errorf("%d bytes are counted after the handshake", held)
				}
			})
			wg.Go(func() {
				defer there.Close()
				nc := tls.Client(there, &tls.Config{RootCAs: pool, ServerName: "127.0.0.1"})
				if err := nc.Handshake(); err != nil {
					t.Error(err)
				}
				_, _ = nc.Read(make([]byte, 1)) // tickets, then the end
			})
		}
		wg.Wait()
		if most := key.most.Load(); most > int64(slots) || most == 0 {
			t.Errorf("%d handshakes compute at the same time in %d slots", most, slots)
		}
	}
}
