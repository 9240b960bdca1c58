package cli

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
)

func TestFlagMistakes(t *testing.T) {
	for arg, want := range map[string]string{
		"--maxmemroy=1": "did you mean --maxmemory?", "--Node_ID=a": "did you mean --node-id?", "-cluster=a": "did you mean --cluster?",
		"--shard=many": `--shard: "many" is not a whole number`, "--shard=99999999999999999999": "too large",
		"--lease-ttl=10": "with its unit", "--snapshot-age=1M": "with its unit", "--lease-ttl=1 5s": "with its unit", "--managed-users=maybe": "yes or no",
	} {
		if _, stderr, code := cli(t, "node", arg); code != exit.Usage || !strings.Contains(stderr, want) || strings.Contains(stderr, "strconv") {
			t.Errorf("%s: exit code %d, %s", arg, code, stderr)
		}
	}
}

func TestNodeChecksFlags(t *testing.T) {
	whole := []string{"node", "--cluster", "c", "--node-id", "n", "--etcd", "http://127.0.0.1:1", "--store", "s3://b", "--region", "r"}
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"node"}, "--cluster, --etcd, --store, --node-id must be given"},
		{append(whole, "extra"), `takes no arguments, got "extra"`},
		{append(whole, "--etcd", "10.0.0.1:2379"), "is not a URL such as"},
		{append(whole, "--etcd-cert", "c.pem"), "--etcd-cert and --etcd-key go together"},
		{append(whole, "--etcd-ca", "c.pem"), "must begin with https"},
		{append(whole, "--node-id", "a/b"), "node id"},
		{append(whole, "--shard", "-1"), "shard"},
		{append(whole, "--head-limit", "1MiB"), "head limit"},
		{append(whole, "--segment-size", "large"), `"large" is not a size`},
		{append(whole, "--log-level", "loud"), "--log-level must be"},
		{append(whole, "--log-format", "xml"), "--log-format must be"},
		{append(whole, "--listen", "6379"), "host:port"},
		{append(whole, "--store", "bucket"), "s3://bucket/prefix"},
		{append(whole, "--nonsense"), "unknown flag: --nonsense"},
		{[]string{"snapshot", "delete", "first", "--wait"}, "waits by default"},
		{[]string{"standby", "create", "--wait"}, "waits by default"},
	} {
		_, stderr, code := cli(t, c.args...)
		if code != exit.Usage || !strings.Contains(stderr, c.want) {
			t.Errorf("%q: exit code %d and %q, want %d and %q", c.args, code, stderr, exit.Usage, c.want)
		}
	}
}
