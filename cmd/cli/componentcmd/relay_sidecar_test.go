package componentcmd

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
)

func TestSidecarFlags(t *testing.T) {
	var o sidecarOptions
	set := new(pflag.FlagSet)
	o.addFlags(set)
	if err := set.Parse([]string{"--nodes", "a:1, [::1]:2,", "--node-server-name", "db"}); err != nil {
		t.Fatal(err)
	}
	if cfg, err := o.config(); err != nil || !slices.Equal(cfg.Nodes, []string{"a:1", "[::1]:2"}) || cfg.Listen != "127.0.0.1:6379" || cfg.NodeTLS == nil {
		t.Errorf("got %+v, %v", cfg, err)
	}

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for args, want := range map[string]string{
		"--nodes=":                           "--nodes is empty",
		"--listen :1":                        "--listen needs --nodes",
		"--nodes fd00::17:6379":              "in brackets",
		"--nodes db":                         "not HOST:PORT",
		"--nodes redis://:secret@db:1":       "not a URL",
		"--nodes db:1 --listen 7000":         "--listen",
		"--nodes db:1 --etcd http://e:1":     "--etcd cannot be combined",
		"--nodes db:1 --bind ::":             "use --listen",
		"--nodes db:1 --node-cert c":         "go together",
		"--nodes db:1 --node-ca missing.crt": "missing.crt",
		"--nodes db:1 --tls-ca-cert-file c":  "--node-ca",

		"--shard-port 7000":                               "--shard-port needs --nodes",
		"--nodes db:1 --shard-port 6379":                  "start them above 6379",
		"--nodes db:1 --shard-port 70000":                 "between 1 and 65535",
		"--nodes db:1 --shard-port -1":                    "between 1 and 65535",
		"--nodes db:1 --shard-host app":                   "needs a port",
		"--nodes db:1 --shard-port 7000 --shard-host a:1": "without a port",
		"--nodes db:1 --shard-port 7000 --shard-host a,b": "not a host name",

		"--login-user app":                                   "--login-user needs --nodes",
		"--nodes db:1 --login-token-file t":                  "needs --login-user",
		"--nodes db:1 --login-user app":                      "needs either",
		"--nodes db:1 --login-user app --login-token-file t": "only over verified TLS",
		"--nodes db:1 --node-tls --login-user app --login-token-file t --listen :6379":    "must be a loopback address",
		"--nodes db:1 --node-tls --login-user app --login-token-file missing.jwt":         "missing.jwt",
		"--nodes db:1 --node-tls --login-user app --login-token-file eyJa.eyJb.secret":    "not the token",
		"--nodes db:1 --node-tls --login-user eyJa.eyJb.secret --login-token-file t":      "--login-user",
		"--nodes db:1 --login-user app --login-token-file t --login-sts-audience redoubt": "needs either",
	} {
		cmd := NewRelay()
		cmd.SetArgs(strings.Fields(args))
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		if err := cmd.ExecuteContext(ended); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
}

func TestSidecarHealth(t *testing.T) {
	down, cut := errors.New("no node answers"), errors.New("cannot reach the primary")
	if err := sidecarHealth(nil, nil); err != nil {
		t.Errorf("without a problem: %v", err)
	}
	if err := sidecarHealth(nil, cut); !errors.Is(err, metricsserver.ErrDegraded) || !errors.Is(err, cut) {
		t.Errorf("on a detour: %v", err)
	}
	if err := sidecarHealth(down, cut); errors.Is(err, metricsserver.ErrDegraded) || !errors.Is(err, down) {
		t.Errorf("without a path: %v", err)
	}
}
