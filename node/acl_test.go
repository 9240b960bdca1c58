package node

import (
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	noKey     = "-NOPERM No permissions to access a key"
	wrongPass = "-WRONGPASS invalid username-password pair or user is disabled."
	notRun    = "-NOPERM User u has no permissions to run the '%s' command"
)

// TestACLLogOfRedis72: entries have ids and times, which 7.0 has not, and INFO counts.
func TestACLLogOfRedis72(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil)
	c := talk(t, n)
	began := time.Now().UnixMilli()
	c.Expect([2]string{"AUTH nosuch x", wrongPass}, [2]string{"MULTI", "+OK"}, [2]string{"AUTH nosuch x", "+QUEUED"}, [2]string{"EXEC", "*1"})
	c.Line()
	c.Expect([2]string{"CLIENT SETNAME me", "+OK"}, [2]string{"AUTH nosuch x", wrongPass})
	c.Send("ACL LOG\r\nINFO stats\r\nPING end")
	var lines []string
	for line := ""; line != "$3"; line = c.Line() {
		lines = append(lines, line)
	}
	got := strings.Join(lines, " ")
	var at []int64
	for _, m := range regexp.MustCompile(`timestamp-(?:created|last-updated) :(\d+)`).FindAllStringSubmatch(got, -1) {
		ms, err := strconv.ParseInt(m[1], 10, 64)
		if err != nil || ms < began || ms > time.Now().UnixMilli() {
			t.Errorf("got %q", m)
		}
		at = append(at, ms)
	}
	if len(at) != 4 || at[0] > at[1] || at[0] > at[2] {
		t.Errorf("times %v of %s", at, got)
	}
	for _, want := range []string{
		"*2 *20 $5 count :2 $6 reason $4 auth $7 context $8 toplevel $6 object $4 AUTH $8 username $6 nosuch $11 age-seconds",
		" name=me ", " user=default ", " entry-id :0 ", " entry-id :1 ", "$7 context $5 multi",
		"acl_access_denied_auth:3 acl_access_denied_cmd:0 acl_access_denied_key:0 acl_access_denied_channel:0",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in %s", want, got)
		}
	}
}

// TestACLFile: users are loaded at start and by ACL LOAD, and kept by ACL SAVE.
func TestACLFile(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "users.acl")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("user u on >p ~a +@all -shutdown -bgsave -cluster|meet\n") // as in files of Redis
	change := func(c *Config) { c.ACLFile, c.RequirePass, c.ACLPubSubDefault = file, "secret", "allchannels" }
	n := startNode(t, change)
	admin, u, v := dial(t, n), dial(t, n), dial(t, n)
	admin.Expect([2]string{"PING", "-NOAUTH Authentication required."}, [2]string{"AUTH secret", "+OK"},
		[2]string{"ACL SETUSER v on nopass +@all", "+OK"})
	u.Expect([2]string{"AUTH u p", "+OK"}, [2]string{"GET a", "$-1"})
	v.Expect([2]string{"AUTH v p", "+OK"}, [2]string{"ACL SAVE", "+OK"})
	saved := strings.Split(strings.TrimSpace(readFile(t, file)), "\n")
	if listed := admin.Bulks("ACL LIST"); strings.Join(saved, ";") != strings.Join(listed, ";") || len(saved) != 3 {
		t.Fatalf("saved %q, listed %q", saved, listed)
	}
	if !strings.Contains(saved[1], " ~a &* +@all") {
		t.Fatalf("acl-pubsub-default is not heeded: %q", saved[1])
	}
	if strings.Contains(strings.Join(saved, ""), "secret") {
		t.Fatal("a password is in the file")
	}
	if left, err := os.ReadDir(filepath.Dir(file)); err != nil || len(left) != 1 {
		t.Fatalf("files left: %v, %v", left, err)
	}
	// A file with an error changes nothing.
	write("user u on nopass +@all\nuser w +nosuch\n")
	if got := admin.Ask("ACL LOAD"); !strings.Contains(got, ":2: Error in applying operation '+nosuch'") {
		t.Fatalf("got %q", got)
	}
	for text, cause := range map[string]string{
		"# ours\nuser\u00a0u on\r\n":           "Line 2 has the invisible character U+00A0 in column 5",
		"user u on\t>hidden":                   "U+0009 in column 10",
		"user v\n\tuser u on >half hidden\r\n": "Word 5 of line 2 is no rule",
		"user u on \">hidden\"":                "Word 4 of line 1 is no rule",
		"user u on\ruser v on\r":               "CR alone",
	} {
		write(text)
		if got := admin.Ask("ACL LOAD"); !strings.Contains(got, cause) || strings.Contains(got, "hidden") {
			t.Errorf("%q: got %q", text, got)
		}
	}
	u.Expect([2]string{"GET b", noKey})
	v.Expect([2]string{"PING", "+PONG"})
	// Those whose user is still there go on as what it is now; the others end. Without a line
	// of its own the default user is again what the node began with.
	write("user u on >p ~b +@all\n")
	admin.Expect([2]string{"ACL SETUSER default nopass", "+OK"}, [2]string{"ACL LOAD", "+OK"})
	u.Expect([2]string{"GET b", "$-1"}, [2]string{"GET a", noKey})
	v.Gone()
	admin.Expect([2]string{"PING", "+PONG"}, [2]string{"RESET", "+RESET"}, [2]string{"PING", "-NOAUTH Authentication required."}, [2]string{"AUTH secret", "+OK"})
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	admin.Expect([2]string{"ACL LOAD", "-ERR Error loading ACLs, opening file '" + file + "': no such file or directory"})
	cfg := n.cfg
	cfg.Listen, cfg.Metrics = "127.0.0.1:0", nil
	if n, err := New(cfg); err == nil {
		n.Close()
		t.Fatal("a node starts without the file of its users")
	}
	if err := os.RemoveAll(filepath.Dir(file)); err != nil {
		t.Fatal(err)
	}
	admin.Expect([2]string{"ACL SAVE", "-ERR There was an error trying to save the ACLs. Please check the server logs for more information"})
}

func TestOpenACLFileIsWarnedOf(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{"": true, "user u on >p\n": true, "user default off\n": false, "user default on >p\n": false} {
		file := filepath.Join(t.TempDir(), "users.acl")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		n, err := New(Config{
			Cluster: "acl", NodeID: "n1", AZ: "a", Listen: "127.0.0.1:0", Etcd: etcd, Store: testStore(t), ACLFile: file,
			Logger: slog.New(slog.NewTextHandler(&log, nil)),
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := n.Close(); err != nil {
			t.Error(err)
		}
		if got := strings.Contains(log.String(), "without a password"); got != want {
			t.Errorf("%q: the log has %q", text, log.String())
		}
	}
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// TestProtectedMode compares with redis-server who is let in, by the machine's own
// address.
func TestProtectedMode(t *testing.T) {
	t.Parallel()
	host := ownAddress(t)
	redis := testenv.StartRedis(t, "--bind", "0.0.0.0", "--protected-mode", "yes")
	_, port, err := net.SplitHostPort(redis.Addr)
	if err != nil {
		t.Fatal(err)
	}
	n := startNode(t, func(c *Config) { c.Listen = "0.0.0.0:0" })
	_, ourPort, err := net.SplitHostPort(n.Addr())
	if err != nil {
		t.Fatal(err)
	}
	admin := commandtest.Whisper(t, net.JoinHostPort("127.0.0.1", ourPort))
	theirs := commandtest.Whisper(t, net.JoinHostPort("127.0.0.1", port))
	refused := func(port string) string {
		t.Helper()
		c := commandtest.Whisper(t, net.JoinHostPort(host, port))
		b, err := io.ReadAll(c.R)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	if got, want := refused(ourPort), refused(port); got != want || !strings.HasPrefix(got, "-DENIED ") {
		t.Fatalf("got %q\nwant %q", got, want)
	}
	letIn := func(want string) {
		t.Helper()
		for _, p := range []string{ourPort, port} {
			commandtest.Whisper(t, net.JoinHostPort(host, p)).Expect([2]string{"PING", want})
		}
	}
	both := func(request string) {
		t.Helper()
		admin.Expect([2]string{request, "+OK"})
		theirs.Expect([2]string{request, "+OK"})
	}
	both("CONFIG SET requirepass secret")
	letIn("-NOAUTH Authentication required.")
	both("CONFIG SET requirepass \"\"")
	if got, want := refused(ourPort), refused(port); got != want {
		t.Fatalf("got %q\nwant %q", got, want)
	}
	both("CONFIG SET protected-mode no")
	letIn("+PONG")
}

// ownAddress is an address of this machine that is not loopback.
func ownAddress(t *testing.T) string {
	t.Helper()
	all, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range all {
		if ip, ok := a.(*net.IPNet); ok && ip.IP.To4() != nil && !ip.IP.IsLoopback() {
			return ip.IP.String()
		}
	}
	t.Skip("this machine has no address but loopback")
	return ""
}

// TestPasswordsAreNotShown in what a node tells of commands.
func TestPasswordsAreNotShown(t *testing.T) {
	t.Parallel()
	n := startNode(t, func(c *Config) { c.RequirePass = "p4ss-one" })
	c := dial(t, n)
	c.Expect([2]string{"AUTH p4ss-one", "+OK"}, [2]string{"CONFIG SET slowlog-log-slower-than 0", "+OK"},
		[2]string{"ACL SETUSER u on >p4ss-two", "+OK"}, [2]string{"AUTH u p4ss-three", wrongPass},
		[2]string{"ACL SETUSER u <p4ss-two >p4ss-four", "+OK"}, [2]string{"CONFIG SET requirepass p4ss-five", "+OK"}, [2]string{"CONFIG SET slowlog-log-slower-than -1", "+OK"})
	c.Send("SLOWLOG GET 100\r\nACL LOG\r\nACL LIST\r\nCONFIG GET *\r\nCLIENT LIST\r\nINFO everything\r\nPING end")
	for line := ""; line != "end"; line = c.Line() {
		if regexp.MustCompile(`p4ss-`).MatchString(line) {
			t.Errorf("shown: %s", line)
		}
	}
}
