package tlsfiles

import (
	"crypto/tls"
	"encoding/pem"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/redoubtdb/redoubt/internal/net/lookup"
	"github.com/redoubtdb/redoubt/test/nameserver"
)

func TestDialWhileANameServerIsSilent(t *testing.T) {
	t.Parallel()
	const name = "example.com" // the server's certificate lists it, and the test's name server maps it to 127.0.0.1
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	names := lookup.NewResolver(nameserver.Slow(t, nameserver.SilentFirst))

	nc, err := Client{CAFile: ca}.dial(t.Context(), names, "tcp", net.JoinHostPort(name, port))
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	if got := nc.(*tls.Conn).ConnectionState().ServerName; got != name {
		t.Errorf("the certificate was verified for %q", got)
	}
}
