package cli

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/clitest"
)

func TestCopyErrorsNameTheSide(t *testing.T) {
	t.Parallel()
	c := newClusterWithoutEtcd(t)
	c.newEtcd(t)
	mustCLI(t, "snapshot", "import", clitest.ConfFile(t, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n"), "--name", "monday", "--config", c.config)
	for args, want := range map[string]string{
		"monday --to s3://missing/archive":                                "destination s3://missing/archive/shop/: ",
		"monday --to s3://shop-redoubt/archive --store s3://missing/prod": "source s3://missing/prod/shop/: ",
		"friday --to s3://shop-redoubt/archive":                           "source s3://shop-redoubt/prod/shop/: ",
		"monday --to gs:/archive://":                                      "--to: invalid configuration: ",
	} {
		_, stderr, _ := cli(t, append([]string{"snapshot", "copy", "--config", c.config, "--to-endpoint", c.s3.URL(), "--to-path-style"}, strings.Fields(args)...)...)
		clitest.WantContains(t, args, stderr, want)
	}
}
