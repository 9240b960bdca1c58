package apicmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/managed"
	"github.com/redoubtdb/redoubt/control/spec"
)

func TestSnippetFlags(t *testing.T) {
	for line, want := range map[string]string{
		"shop --client Lettuce --user u":          "<nil>",
		"shop --sidecar compose --image i":        "<nil>",
		"shop --client jedis":                     "one of redis-py",
		"shop --client=":                          "one of redis-py",
		"shop --sidecar ioredis":                  "one of systemd",
		"shop --client ioredis --sidecar systemd": "cannot be combined",
		"--client ioredis":                        "a cluster's name",
		"shop --user u":                           "needs --client",
		"shop --sidecar kubernetes":               "needs --image",
		"shop --sidecar systemd --image i":        "--image needs",
	} {
		cmd := newClusterConnection()
		if err := cmd.ParseFlags(strings.Fields(line)); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(cmd.ValidateArgs(cmd.Flags().Args())); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

func TestSnippetLogin(t *testing.T) {
	conn := managed.DescribeConnection(spec.Cluster{Name: "shop"}, spec.ClusterStatus{ClusterEndpoint: spec.Endpoint{Address: "a", Port: 7}}, "")
	for _, c := range []struct {
		users, flag, want string
		oneNode           bool
	}{
		{users: "bob", want: `username="bob"`},
		{users: "bob shop", want: `username="shop"`},
		{users: "bob shop", flag: "bob", want: `username="bob"`},
		{users: "default", want: "port=7,\n    socket_connect_timeout"},
		{users: "ann bob", want: "which has ann, bob"},
		{users: "shop", flag: "bob", want: "which has shop"},
		{want: "which has none"},
		{users: "pod", want: "logs in with tokens"},
		{users: "shop", oneNode: true, want: "use --sidecar"},
	} {
		conn.Users, conn.OneNode = strings.Fields(c.users), c.oneNode
		o := snippetOptions{client: "redis-py", user: c.flag}
		if got := fmt.Sprint(o.render(conn, func(user string) bool { return user == "pod" })); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
