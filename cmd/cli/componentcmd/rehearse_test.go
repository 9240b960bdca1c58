package componentcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/fleet"
)

func TestRehearseNodes(t *testing.T) {
	const fine = "<nil>"
	assigned := func(name, value string) []fleet.Assignment {
		return []fleet.Assignment{{Cluster: "shop", Node: "shop-1", Port: 6379, Managed: true, Parameters: map[string]string{name: value}}}
	}
	for _, c := range []struct {
		file  string
		nodes []fleet.Assignment
		want  string
	}{
		{"segment-age: 1s", nil, fine},
		{"segment-ag: 1s", nil, `node.yaml: line 1: unknown key "segment-ag"`},
		{"segment-age: soon", nil, "node.yaml: line 1: segment-age"},
		{"requirepass: secret", nil, "managed users"},
		{"segment-size: 16mb", assigned("head-limit", "512mb"), fine},
		{"segment-size: 16mb", assigned("head-limit", "64mb"), "node shop-1: head limit"},
		{"segment-age: 1s", assigned("head-limit", "broken anyway"), fine},
		{"requirepass: secret", assigned("head-limit", "broken anyway"), "managed users"},
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, "node.yaml")
		if err := os.WriteFile(file, []byte(c.file), 0o600); err != nil {
			t.Fatal(err)
		}
		args := strings.Fields("--etcd http://127.0.0.1:1 --store s3://b/p --store-endpoint http://127.0.0.1:1 --host-id a --az a --address 127.0.0.1 --memory 1GiB")
		err := RehearseAgent(t.Context(), append(args, "--dir", dir, "--engines", dir, "--node-config", file), c.nodes)
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s with %v: %v, want %s", c.file, c.nodes, err, c.want)
		}
	}
}
