package componentcmd

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdmember"
)

func TestMembersFileReachesChildren(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	t.Chdir(dir)
	file, listed := filepath.Join(dir, "members"), []string{"unix://" + dir + "/listed"}
	must(etcdmember.Write(file, listed))
	var o agentOptions
	cmd := &cobra.Command{}
	o.addFlags(cmd.Flags())
	must(cmd.ParseFlags(append(strings.Fields("--store s3://b --host-id h --az z --address 127.0.0.1 --memory 1GiB --etcd-members-file members"),
		"--etcd", "unix://"+dir+"/seed")))
	cfg, err := o.config(cmd)
	must(err)
	if got := cfg.RelayFlags["etcd-members-file"]; got != file {
		t.Errorf("the relay gets %q", got)
	}

	name, value, _ := strings.Cut(cfg.NodeEnv[0], "=")
	node, _, err := nodeFrom(t, []string{"--etcd", o.conn.Etcd[0]}, map[string]string{name: value}, "")
	must(err)
	cli, err := node.conn.DialEtcd(context.Background())
	must(err)
	defer cli.Close()
	if !slices.Equal(cli.Endpoints(), listed) {
		t.Errorf("a node uses %v", cli.Endpoints())
	}
	if args := node.conn.Args(); !strings.Contains(fmt.Sprint(args), file) {
		t.Errorf("a child process gets %q", args)
	}
}
