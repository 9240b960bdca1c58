package cli

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
)

func TestClusterAsArgumentOrFlag(t *testing.T) {
	t.Setenv("REDOUBT_CLUSTER", "other")
	for _, name := range []string{"status", "doctor", "failover", "restore", "export", "promote", "standby status", "snapshot ls", "upgrade rollback", "wal ls"} {
		cmd, _, _ := newRoot().Find(strings.Fields(name))
		if err := cmd.ValidateArgs([]string{"shop"}); err != nil || !cmd.Flag("cluster").Changed || cmd.Flag("cluster").Value.String() != "shop" {
			t.Errorf("%s shop: --cluster is %q, %v", name, cmd.Flag("cluster").Value, err)
		}
	}
	for line, want := range map[string]string{
		"status shop --cluster shop":         "also requires --etcd",
		"status shop --cluster bank":         "different clusters",
		"status shop bank":                   "one cluster",
		"cluster delete shop --cluster bank": "different clusters",
		"cluster delete":                     "needs a name",
		"cluster delete --cluster=":          "needs a name",
		"promote --yes false":                "--flag=false",
		"import shop":                        "takes no arguments",
		"export redis://:secret@target":      "specify the target with --to",
		"snapshot show --cluster shop":       "needs a snapshot name",
	} {
		says(t, exit.Usage, want, line)
	}
}

func TestHelpBeginsWithWhatAnOperatorNeeds(t *testing.T) {
	t.Parallel()
	_, list, _ := strings.Cut(mustCLI(t, "--help"), "Main commands:\n")
	if first, _, _ := strings.Cut(list, "\n\n"); !strings.HasPrefix(first, "  server ") || !strings.Contains(first, "\n  cluster ") || strings.Count(first, "\n") >= 12 {
		t.Errorf("want at most a dozen main commands:\n%s", first)
	}
	for line, folded := range map[string]string{"status": "--etcd-ca string", "cluster update": "--api-ca string", "etcd ls": "--etcd-ca string"} {
		short, all := mustCLI(t, strings.Fields(line+" --help")...), mustCLI(t, strings.Fields(line+" --help-all")...)
		if strings.Contains(short, folded) || !strings.Contains(short, "--help-all") || !strings.Contains(short, "--json") || !strings.Contains(all, folded) {
			t.Errorf("%s --help:\n%s\n--help-all:\n%s", line, short, all)
		}
	}
	says(t, exit.OK, "--cluster string", "status --help")
}
