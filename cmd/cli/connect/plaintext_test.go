package connect

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestPlainEtcdElsewhereIsWarnedOf(t *testing.T) {
	own := []string{"db-1", "192.0.2.7", "2001:db8::7"}
	for member, want := range map[string]bool{
		"http://192.0.2.8:2379": true, "HTTP://etcd.example:2379": true, "http://[2001:db8::8]:2379": true,
		"http://localhost.example:2379": true, "http://127.0.0.1.example:2379": true,
		"https://192.0.2.8:2379": false, "unix:///run/etcd": false, "http://127.0.0.2:2379": false, "http://[::1]:2379": false,
		"http://LocalHost.:2379": false, "http://0.0.0.0:2379": false, "http://DB-1:2379": false,
		"http://192.0.2.7:2379": false, "http://[2001:db8:0::7]:2379": false,
	} {
		if got := RemotePlaintext([]string{member}, own); (len(got) > 0) != want {
			t.Errorf("%s: warned of %q, want a warning: %v", member, got, want)
		}
	}
	var said strings.Builder
	log := slog.New(slog.NewTextHandler(&said, nil))
	(&Options{Etcd: []string{"http://127.0.0.1:2379"}}).WarnPlaintextEtcd(log)
	(&Options{Etcd: []string{"http://127.0.0.1:2379", "http://etcd.example:2379"}}).WarnPlaintextEtcd(log)
	if got := said.String(); strings.Count(got, "level=WARN") != 1 || !strings.HasSuffix(got, " etcd=http://etcd.example:2379\n") {
		t.Errorf("logged: %s", got)
	}
}

func TestEtcdBySocket(t *testing.T) {
	for _, c := range []struct {
		conn Options
		good bool
	}{
		{Options{Etcd: []string{"unix:///run/etcd"}}, true},
		{Options{Etcd: []string{"unix://etcd"}}, false},
		{Options{Etcd: []string{"unix:///run/etcd"}, EtcdCA: "ca.pem"}, false},
		{Options{Etcd: []string{"https://127.0.0.1:2379", "unix:///run/etcd"}}, false},
	} {
		if err := c.conn.Check(&cobra.Command{}); (err == nil) != c.good {
			t.Errorf("%v: %v", c.conn.Etcd, err)
		}
	}
}
