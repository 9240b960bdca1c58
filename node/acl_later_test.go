package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestACLFilesOfLaterServers reads the files that they save of users who name each of their commands
// and categories.
func TestACLFilesOfLaterServers(t *testing.T) {
	t.Parallel()
	for _, build := range []testenv.RedisBuild{testenv.Redis8, testenv.Valkey9} {
		path := filepath.Join(t.TempDir(), "users.acl")
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		c := commandtest.Dial(t, build.Start(t, "--aclfile", path).Addr)
		var names []string
		for _, cmd := range replyOf(t, c, "COMMAND", "LIST").Elems {
			names = append(names, strings.ToLower(cmd.Text))
		}
		for _, category := range replyOf(t, c, "ACL", "CAT").Elems {
			names = append(names, "@"+category.Text)
		}
		for _, name := range names {
			c.Do("ACL", "SETUSER", name, "+"+name, "(+@all -"+name+")")
		}
		c.Do("ACL", "SAVE")
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		users, err := acl.Grammar{Table: Table()}.ParseFile("users.acl", string(text))
		if err != nil || len(users) != len(names)+1 {
			t.Fatalf("%s: %d users of %d: %.2000v", build, len(users), len(names)+1, err)
		}
		for _, name := range names {
			if got := users[name].Describe(); !strings.HasSuffix(got, "-@all +"+name+" (resetchannels +@all -"+name+")") {
				t.Errorf("%s: %s is %s", build, name, got)
			}
		}
	}
}

func TestRulesAboutWhatIsAbsent(t *testing.T) {
	t.Parallel()
	c := talk(t, startNode(t, nil))
	c.Expect([2]string{"ACL SETUSER u on ~k* +@json +JSON.GET +client|import-source +vadd +msetex", "+OK"})
	// Earlier versions accepted and stored any name of a module's command.
	c.Expect([2]string{"ACL SETUSER u +ft.search +ft.config|get -ft.config|set -ft.cursor|gc -ft._debug +ft._createifnx -json.other", "+OK"})
	for request, want := range map[string]string{
		"ACL DRYRUN u GET k":                   "no permissions to run",
		"ACL DRYRUN u CLIENT ID":               "no permissions to run",
		"ACL DRYRUN u MSETEX 2 k1 a k2 b EX 5": "OK",
		"ACL DRYRUN u MSETEX 2 k1 a other b":   "'other' key",
		"ACL SETUSER u db=1,2":                 "rules about databases",
		"ACL SETUSER u (resetdbs)":             "rules about databases",
		"ACL SETUSER u +jsn.get":               "Unknown command",
		`ACL SETUSER u "+json.get +@all"`:      "Unknown command",
	} {
		if got := c.Get(request); !strings.Contains(got, want) {
			t.Errorf("%s: %s", request, got)
		}
	}
}

// An application's file names commands of all kinds, also those that are refused here.
func TestACLFileOfAnApplication(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "users.acl")
	if err := os.WriteFile(path, []byte(`user default off
user shop on >a ~shop:* &* +@all -shutdown -bgsave -replicaof
user jobs on >b ~job:* &job:* -@all +@read +@write +@scripting +@pubsub +eval +evalsha +publish +subscribe
user exporter on >c -@all +ping +info +latency +slowlog|get +config|get +client|list
`), 0o600); err != nil {
		t.Fatal(err)
	}
	c := talk(t, startNode(t, func(c *Config) { c.ACLFile = path }))
	for _, step := range [][2]string{
		{"PING", "-NOAUTH"},
		{"AUTH shop a", "+OK"}, {"SET shop:1 v", "+OK"}, {"SET job:1 v", "-NOPERM"}, {"BGSAVE", "-NOPERM"},
		{"AUTH jobs b", "+OK"}, {"PUBLISH job:1 v", ":0"}, {"PUBLISH shop:1 v", "-NOPERM"},
		{"AUTH exporter c", "+OK"}, {"SLOWLOG GET 0", "*0"}, {"SLOWLOG RESET", "-NOPERM"},
	} {
		if got := c.Ask(step[0]); !strings.HasPrefix(got, step[1]) {
			t.Errorf("%s: %q, want %s", step[0], got, step[1])
		}
	}
}
