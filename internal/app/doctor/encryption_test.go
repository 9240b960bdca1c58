package doctor

import (
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
)

func TestPlainSnapshotsOfAnEncryptedLog(t *testing.T) {
	none, logOnly, both := etcdfence.NodeEncryption{}, etcdfence.NodeEncryption{MasterKey: "k"}, etcdfence.NodeEncryption{MasterKey: "k", Snapshots: true}
	for _, c := range []struct {
		name         string
		a, b         etcdfence.NodeEncryption
		by, text, do string
	}{
		{"no encryption", none, none, "nodes", "", ""},
		{"full encryption", both, both, "nodes", "", ""},
		{"only the log", logOnly, logOnly, "nodes", "is off on a, b", "on all nodes"},
		{"one node lacks the flag", both, logOnly, "nodes", "is off on b", "on all nodes"},
		{"a managed cluster", logOnly, logOnly, "control plane", "plain text", "redoubt cluster update"},
	} {
		s := healthy().shard
		s.Nodes[0].Encryption, s.Nodes[1].Encryption, s.Nodes[1].Info["snapshots_by"] = c.a, c.b, c.by
		var r Report
		s.Judge(&r)
		r = slices.DeleteFunc(r, func(f Finding) bool { return f.Level == OK })
		if c.text == "" && len(r) == 0 {
			continue
		}
		if c.text == "" || len(r) != 1 || r[0].Level != Warning || !strings.Contains(r[0].Text, c.text) || !strings.Contains(r[0].Do, c.do) {
			t.Errorf("%s: %q", c.name, r)
		}
	}
}
