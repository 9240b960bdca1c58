package controlcmd

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestMembersFileReachesTheControlPlanesChildren(t *testing.T) {
	var o options
	set := pflag.NewFlagSet("control", pflag.ContinueOnError)
	o.addFlags(set)
	file := filepath.Join(t.TempDir(), "members")
	if err := set.Parse([]string{"--etcd-members-file", file}); err != nil {
		t.Fatal(err)
	}

	if args := o.childFlags(); !strings.Contains(fmt.Sprint(args), file) {
		t.Errorf("a child process gets %q", args)
	}
}
