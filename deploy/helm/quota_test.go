package helm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// The quota is at least four times the sum of the head limits, or else the notes warn. They also warn without TLS.
func TestEtcdQuotaCoversTheShards(t *testing.T) {
	t.Parallel()
	const GiB, perShard = 1 << 30, 4 * etcdfence.DefaultHeadLimit
	kubeconfig := stubAPI(t, nil)
	for _, c := range []struct {
		set   string
		quota int64
		warns bool
	}{
		{"nodes=3", 2 * GiB, false},
		{"config.head-limit=1GiB,tls.enabled=true,tls.secret=certs", 4 * GiB, false},
		{"config.head-limit=1000000000", 4e9, false},
		{sharded(1), 8 * perShard, false},
		{sharded(3), 8 * perShard, false},
		{sharded(9, 1), 9 * perShard, false},
		{sharded(3) + ",config.head-limit=2 g,etcd.storage=0.5Ti", 24e9, false},
		{sharded(11), 10 * GiB, true},
		{sharded(3) + ",etcd.flags.quota-backend-bytes=2147483648", 2 * GiB, true},
	} {
		out, code, err := testenv.Run(t.Context(), testenv.Command{
			Name: "helm", Path: testenv.Tool(t, "helm"), Env: []string{"HOME=" + t.TempDir()},
			Args: slices.Concat([]string{"install", "shop", chart, "--dry-run=client", "--kubeconfig", kubeconfig, "--set", c.set}, least),
		})
		if err != nil || code != 0 {
			t.Fatalf("%s: %v, %s", c.set, err, out)
		}
		if warns := strings.Contains(out, "WARNING: TLS is off"); warns == strings.Contains(c.set, "tls.secret") {
			t.Errorf("%s: the warning about TLS is %v", c.set, warns)
		}
		_, rest, _ := strings.Cut(out, `"--quota-backend-bytes=`)
		quota, _, _ := strings.Cut(rest, `"`)
		if warns := strings.Contains(out, "WARNING: etcd's quota"); quota != fmt.Sprint(c.quota) || warns != c.warns {
			t.Errorf("%s: quota %s and warning %v, want %d and %v", c.set, quota, warns, c.quota, c.warns)
		}
	}
}
