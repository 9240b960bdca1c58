package operator

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
)

// mistypeAFile breaks the file that the east's control planes share, and repairs it.
func mistypeAFile(w *world) {
	m, path := w.anyMachine(), w.east.flags[slices.Index(w.east.flags, "--control-config")+1]
	was, err := os.ReadFile(path)
	w.must(errors.Join(err, os.WriteFile(path, fmt.Appendf(nil, "%s\nleader-ttl:5s\n", was), 0o600)))
	for _, line := range []string{"server restart", "server restart " + m.others()[0].Name, "server set --endpoint-address 127.0.0.2"} {
		w.refused(m, line, path)
		w.awaitWrites(20)
	}
	w.must(os.WriteFile(path, was, 0o600))
	w.do(m, "server restart --dry-run")
	w.planned(m, "server restart")
}

// changeSharedAddress sets an address and then a wrong one, and takes both back. The application uses neither.
func changeSharedAddress(w *world) {
	const right, wrong = "127.0.0.2", "127.0.0.3"
	m := w.anyMachine()
	w.refused(m, "server set --endpoint-address a,b", "host name")
	w.do(m, "server set --endpoint-address %s", right)
	w.do(m, "server set --endpoint-address %s", wrong)
	w.await(healthCheck, "shop's certificate still has "+right, func(ctx context.Context) error {
		status, err := w.east.status(ctx, "shop")
		if err != nil {
			return err
		}
		dialer := tls.Dialer{Config: &tls.Config{RootCAs: x509.NewCertPool(), ServerName: right}}
		dialer.Config.RootCAs.AppendCertsFromPEM([]byte(status.CACertificate))
		conn, err := dialer.DialContext(ctx, "tcp", fmt.Sprint(m.Host.Address, ":", status.ClusterEndpoint.Port))
		if err != nil {
			return err
		}
		return conn.Close()
	})
	w.refused(m, "server set --drop-endpoint-address "+wrong, "present endpoint address")
	w.do(m, "server set --endpoint-address= --drop-endpoint-address %s,%s", right, wrong)
}

// removeTheLastNode tries to remove the only server that a cluster may use. A drain leaves that node too.
func removeTheLastNode(w *world) {
	host, name := w.anyMachine(), w.newName("pinned")
	m := pick(w.rand, host.others())
	w.plainly(m, "cluster create %s %s --availability-zones %s --wait", name, small, host.Name)
	w.refused(m, "server remove "+host.Name, "last node")
	if out := w.plainly(m, "server remove %s --force --dry-run", host.Name); !strings.Contains(out, "The shard is unavailable") {
		w.Fatalf("the dry run hides the outage:\n%s", out)
	}
	w.refused(m, "server drain typo", "not found")
	w.do(m, "server drain %s", host.Name)
	w.awaitWrites(50)
	w.do(m, "server undrain %s", host.Name)
	w.plainly(m, "cluster delete %s --skip-final-snapshot --wait", name)
}
