package controlcmd

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestControlTrustFlagErrors(t *testing.T) {
	var conn connect.Options
	conn.EtcdCert, conn.EtcdKey = testenv.NewTLS(t).Issue("somebody")
	leaf := "--etcd-issuer-cert " + conn.EtcdCert + " --etcd-issuer-key " + conn.EtcdKey
	for args, want := range map[string]string{
		"--etcd-auth":          "needs --etcd-issuer-cert",
		"--etcd-issuer-key k":  "go together",
		"--ca-overlap 0":       "at least 1s",
		"--encryption-key key": "--encryption-key: ",
		leaf:                   "not a certificate authority",
		leaf + " --etcd-auth":  "would lock this control plane out",
	} {
		var o trustOptions
		set := pflag.NewFlagSet("", pflag.ContinueOnError)
		o.addFlags(set)
		if err := set.Parse(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}
		if err := o.check(&conn); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", args, err, want)
		}
	}
}
