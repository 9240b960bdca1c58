package clients

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestFrameworks runs a small program with each framework, which checks by itself what it needs of
// Redis.
func TestFrameworks(t *testing.T) {
	c := startCluster(t)
	b := startBalancer(t, c.Nodes)
	config, err := json.Marshal(jobSettings{endpoint: b.at, Username: username, Password: password})
	must(t, err)
	self, err := os.Executable()
	must(t, err)
	python, node := testenv.Tool(t, "python3"), testenv.Tool(t, "node")
	for _, f := range []struct{ name, program, first string }{
		{"django-redis", python, "django_cache.py"},
		{"redis-py's locks", python, "locks.py"},
		{"Socket.IO", node, "socketio.js"},
		{"node-redis with client-side caching", node, "nearcache.js"},
		{"rueidis", self, asRueidis},
	} {
		t.Run(f.name, func(t *testing.T) {
			p := testenv.Start(t, testenv.Command{
				Name: "program", Path: f.program, Args: []string{f.first, string(config)}, Dir: "frameworks",
				Env: []string{"NODE_PATH=" + filepath.Join(testenv.Root(t), ".tools", "clients", "node_modules")},
			})
			if code := p.Wait(testenv.Patience); code != 0 || !strings.HasSuffix(p.Log(), "ok\n") {
				t.Errorf("exit code %d", code)
			}
		})
	}
}
