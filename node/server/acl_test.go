package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
)

const (
	noKey     = "-NOPERM No permissions to access a key"
	wrongPass = "-WRONGPASS invalid username-password pair or user is disabled."
	notRun    = "-NOPERM User u has no permissions to run the '%s' command"
)

// TestUsersRemoved: connections of a user that is removed end; what they have blocked on is
// nobody's any more.
func TestUsersRemoved(t *testing.T) {
	n := serve(t)
	admin, user, waiting, self, other := talk(t, n), talk(t, n), talk(t, n), talk(t, n), talk(t, n)
	admin.Expect([2]string{"ACL SETUSER u on nopass ~* &* +@all", "+OK"}, [2]string{"ACL SETUSER v on nopass ~* +@all", "+OK"})
	for _, c := range []*commandtest.Talker{user, waiting, self} {
		c.Expect([2]string{"AUTH u x", "+OK"})
	}
	other.Expect([2]string{"AUTH v x", "+OK"})
	waiting.Block("BLPOP list 0")
	// The one that asks is answered first, and runs nothing more.
	self.Send("ACL DELUSER u\r\nSET after 1")
	if got := self.Line(); got != ":1" {
		t.Fatalf("got %q", got)
	}
	for _, c := range []*commandtest.Talker{self, user, waiting} {
		c.Gone()
	}
	other.Expect([2]string{"PING", "+PONG"}, [2]string{"EXISTS after", ":0"}, [2]string{"AUTH u x", wrongPass},
		[2]string{"RPUSH list a", ":1"}, [2]string{"LLEN list", ":1"})
	// A user of the same name is another user.
	admin.Expect([2]string{"ACL SETUSER u on nopass +ping", "+OK"}, [2]string{"PING", "+PONG"})
	other.Expect([2]string{"AUTH u x", "+OK"}, [2]string{"CLIENT ID", fmt.Sprintf(notRun, "client|id")})
	admin.Expect([2]string{"CLIENT KILL USER u", ":1"})
	other.Gone()
}

// TestBlockedClientsAreCheckedAgain: who waits for a key and may not have it any more when
// it comes gets an error, and the key is left as it is.
func TestBlockedClientsAreCheckedAgain(t *testing.T) {
	n := serve(t)
	admin := talk(t, n)
	for _, tt := range [][3]string{
		{"~* +@all", "resetkeys ~other", noKey},
		{"~* +@all", "%R~* resetkeys", noKey},
		{"~* +@all", "-blpop", fmt.Sprintf(notRun, "blpop")},
		{"~* +@all", "-@blocking", fmt.Sprintf(notRun, "blpop")},
		{"~* +@all", "off", "*2"}, // is no reason, as in Redis
		{"~other (~list +@all)", "clearselectors", fmt.Sprintf(notRun, "blpop")},
	} {
		user := talk(t, n)
		admin.Expect([2]string{"ACL SETUSER u reset on nopass " + tt[0], "+OK"})
		user.Expect([2]string{"AUTH u x", "+OK"})
		user.Block("BLPOP list 0")
		admin.Send("ACL SETUSER u " + strings.TrimPrefix(tt[1], "%R~* "))
		admin.Line()
		admin.Ask("RPUSH list a")
		if got := user.Line(); got != tt[2] {
			t.Errorf("%s: %q, want %q", tt[1], got, tt[2])
		}
		want := ":1"
		if tt[2] == "*2" {
			want = ":0"
		}
		admin.Expect([2]string{"LLEN list", want})
		admin.Ask("DEL list")
		admin.Expect([2]string{"ACL DELUSER u", ":1"})
	}
}

// TestPausedClientsAreCheckedAgain: a command that CLIENT PAUSE holds up is judged when it
// runs.
func TestPausedClientsAreCheckedAgain(t *testing.T) {
	n := serve(t)
	admin, user := talk(t, n), talk(t, n)
	admin.Expect([2]string{"ACL SETUSER u on nopass ~* +@all", "+OK"})
	user.Expect([2]string{"AUTH u x", "+OK"})
	admin.Expect([2]string{"CLIENT PAUSE 100000 WRITE", "+OK"})
	user.Block("SET k v")
	admin.Expect([2]string{"ACL SETUSER u -set", "+OK"}, [2]string{"CLIENT UNPAUSE", "+OK"})
	if got := user.Line(); got != fmt.Sprintf(notRun, "set") {
		t.Fatalf("got %q", got)
	}
	admin.Expect([2]string{"EXISTS k", ":0"})
}

// TestDeniedHasNoEffect: not in the data, not in the log, not for who watches.
func TestDeniedHasNoEffect(t *testing.T) {
	n := serve(t)
	admin, user, watcher := talk(t, n), talk(t, n), talk(t, n)
	admin.Expect([2]string{"ACL SETUSER u on nopass ~mine +@all", "+OK"}, [2]string{"SET k v", "+OK"})
	user.Expect([2]string{"AUTH u x", "+OK"})
	watcher.Expect([2]string{"WATCH k mine", "+OK"}, [2]string{"MULTI", "+OK"}, [2]string{"PING", "+QUEUED"})
	before := n.engine.Position().Seq
	for _, r := range []string{"SET k w", "DEL k", "MSET mine 1 k 2", "RENAME k mine", "COPY mine k", "SORT mine STORE k", "EXPIRE k 1", "BITOP NOT k mine"} {
		user.Expect([2]string{r, noKey})
	}
	user.Expect([2]string{"MULTI", "+OK"}, [2]string{"SET mine 1", "+QUEUED"}, [2]string{"SET k 1", noKey},
		[2]string{"EXEC", "-EXECABORT Transaction discarded because of previous errors."})
	if after := n.engine.Position().Seq; after != before {
		t.Errorf("the log went on from %d to %d", before, after)
	}
	watcher.Expect([2]string{"EXEC", "*1"})
	watcher.Line()
	admin.Expect([2]string{"EXISTS mine", ":0"})
	// What is denied at EXEC leaves the rest of the transaction as it is.
	user.Expect([2]string{"MULTI", "+OK"}, [2]string{"SET mine 1", "+QUEUED"}, [2]string{"APPEND mine 2", "+QUEUED"}, [2]string{"STRLEN mine", "+QUEUED"})
	admin.Expect([2]string{"ACL SETUSER u -append", "+OK"})
	user.Send("EXEC")
	var got []string
	for range 4 {
		got = append(got, user.Line())
	}
	const changed = "-NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed for the following reason: no permission to execute the command or subcommand"
	if want := "*3 +OK " + changed + " :1"; strings.Join(got, " ") != want {
		t.Errorf("got %q", got)
	}
}
