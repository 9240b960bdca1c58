package componentcmd

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
)

func TestTLSOptions(t *testing.T) {
	files := tlsfiles.Server{CertFile: "c", KeyFile: "k"}
	for _, c := range []struct {
		o           tlsOptions
		listen      string
		plain, over string
		want        string
	}{
		{tlsOptions{}, "h:6379", "h:6379", "", ""},
		{tlsOptions{}, "h:0", "h:0", "", ""}, // any port
		{tlsOptions{port: 6380, files: files}, "h:6379", "h:6379", "h:6380", ""},
		{tlsOptions{port: 6379, files: files}, "h:0", "", "h:6379", ""},
		{tlsOptions{port: 6379, files: files}, "[::1]:0", "", "[::1]:6379", ""},
		{tlsOptions{port: 6379, files: files}, "h:6379", "", "", "--listen h:0"},
		{tlsOptions{files: files}, "h:6379", "", "", "without --tls-port"},
		{tlsOptions{port: 65536, files: files}, "h:6379", "", "", "65535"},
		{tlsOptions{port: 6380, files: files}, "nonsense", "", "", "host:port"},
	} {
		plain, config, err := c.o.config(c.listen)
		if c.want != "" {
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%+v at %s: %v, want %q", c.o, c.listen, err, c.want)
			}
			continue
		}
		if err != nil || plain != c.plain || config.Listen != c.over || config.Listen != "" && config.Files != files {
			t.Errorf("%+v at %s: %q, %+v, %v", c.o, c.listen, plain, config, err)
		}
	}
}
