package node

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
)

// Fields of INFO that clients read before they do anything else.
func TestInfoForClients(t *testing.T) {
	n := startNode(t, nil)
	c := commandtest.Dial(t, n.Addr())
	for request, fields := range map[string][]string{
		"info server":  {"redis_version:" + buildinfo.RedisVersion, "redis_git_sha1:", "redis_git_dirty:"},
		"info cluster": {"# Cluster\r\ncluster_enabled:0\r\n"},
		"info":         {"redis_git_sha1:", "cluster_enabled:0\r\n"},
	} {
		got := string(c.Do(commandtest.Words(request)...))
		for _, f := range fields {
			if !strings.Contains(got, f) {
				t.Errorf("%s has no %q:\n%s", request, f, got)
			}
		}
	}
}
