package connect

import (
	"context"
	"crypto/x509"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// The files that --etcd-ca, --etcd-cert and --etcd-key name are what a server
// that asks for a client certificate is talked to with, and what is wrong with
// them is said at once, by flag.
func TestConnectionTLS(t *testing.T) {
	t.Parallel()
	info, err := transport.SelfCert(zap.NewNop(), t.TempDir(), []string{"127.0.0.1:0"}, 1, x509.ExtKeyUsageClientAuth)
	if err != nil {
		t.Fatal(err)
	}
	config, err := (&transport.TLSInfo{CertFile: info.CertFile, KeyFile: info.KeyFile, TrustedCAFile: info.CertFile, ClientCertAuth: true}).ServerConfig()
	if err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer(grpc.Creds(credentials.NewTLS(config)))
	done := make(chan struct{})
	go func() { defer close(done); _ = server.Serve(ln) }()
	t.Cleanup(func() { server.Stop(); <-done })
	there := "https://" + ln.Addr().String()
	nobody := "https://127.0.0.1:1"
	lost := filepath.Join(t.TempDir(), "lost.pem")
	for _, c := range []struct {
		name string
		conn Options
		etcd []string
		want string // "" for none
	}{
		{"CA and certificate", Options{EtcdCA: info.CertFile, EtcdCert: info.CertFile, EtcdKey: info.KeyFile}, []string{there}, ""},
		{"one member of two is there", Options{EtcdCA: info.CertFile, EtcdCert: info.CertFile, EtcdKey: info.KeyFile}, []string{nobody, there}, ""},
		{"no member is there", Options{EtcdCA: info.CertFile}, []string{nobody}, ""}, // it may come
		{"no certificate", Options{EtcdCA: info.CertFile}, []string{there}, "--etcd-cert"},
		{"no CA", Options{EtcdCert: info.CertFile, EtcdKey: info.KeyFile}, []string{nobody, there}, "--etcd-ca"},
		{"a CA that is not there", Options{EtcdCA: lost}, []string{nobody}, lost},
		{"plain", Options{}, []string{"http://127.0.0.1:1"}, ""},
	} {
		c.conn.Etcd = c.etcd
		ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
		cli, err := c.conn.DialEtcd(ctx)
		cancel()
		if err == nil {
			err = CloseEtcd(cli)
		}
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, want %q", c.name, err, c.want)
		}
	}
	plain := Options{Etcd: []string{"http://" + ln.Addr().String()}}
	if hint := plain.PlaintextHint(t.Context()); !strings.Contains(hint, "https://") {
		t.Errorf("without TLS to a server that speaks it: %q", hint)
	}
	away := Options{Etcd: []string{"http://127.0.0.1:1"}}
	if hint := away.PlaintextHint(t.Context()); hint != "" {
		t.Errorf("nobody is there: %q", hint)
	}
}

func TestConnectionCheck(t *testing.T) {
	cmd := &cobra.Command{Use: "x"}
	for _, c := range []struct {
		conn Options
		want string
	}{
		{Options{Etcd: []string{"http://h:2379", "http://i:2379"}}, ""},
		{Options{Etcd: []string{"https://h:2379"}, EtcdCert: "c", EtcdKey: "k"}, ""},
		{Options{Etcd: []string{"https://h:2379", "http://i:2379"}}, "all with https"},
		{Options{Etcd: []string{"http://h:2379", "https://i:2379"}}, "all with https"},
		{Options{Etcd: []string{"http://h:2379"}, EtcdCA: "ca"}, "must begin with https"},
		{Options{Etcd: []string{"https://h"}}, "has no port"},
		{Options{Etcd: []string{"https://h:2379"}, EtcdCert: "c"}, "go together"},
		{Options{Encryption: "aws:kms", KMSKey: "k"}, ""},
		{Options{Endpoint: "http://s3.example.com:9000"}, ""},
		{Options{Endpoint: "s3.example.com:9000"}, "as in https://s3.example.com:9000"},
		{Options{Encryption: "yes"}, "--store-encryption must be"},
		{Options{Encryption: "AES256", KMSKey: "k"}, "--store-kms-key needs"},
	} {
		err := c.conn.Check(cmd)
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%+v: %v, want %q", c.conn, err, c.want)
		}
	}
}
