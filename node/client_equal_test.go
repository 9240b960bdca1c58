package node

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// filtered is a server with named clients in various states, and one more that asks about them.
type filtered struct {
	asker *commandtest.Client
	words *strings.Replacer // of {name}, a client's ID, and {name.addr}
}

func newFiltered(t *testing.T, addr string) filtered {
	var f filtered
	var words []string
	for _, setup := range []string{
		"a;CLIENT SETINFO LIB-NAME go;CLIENT SETINFO LIB-VER 1;SELECT 3",
		"b;CLIENT SETINFO LIB-NAME go;CLIENT CAPA unknown Redirect;RESET;CLIENT SETNAME b;CLIENT NO-TOUCH ON;CLIENT NO-EVICT ON",
		"c;CLIENT CAPA unknown;ACL SETUSER u on nopass +@all;AUTH u x;CLIENT NO-TOUCH ON;MULTI",
		"d;SUBSCRIBE news",
		"asker",
	} {
		name, _, _ := strings.Cut(setup, ";")
		f.asker = commandtest.Dial(t, addr)
		info := strings.Fields(replyOf(t, f.asker, "CLIENT", "INFO").Text)
		words = append(words, "{"+name+"}", info[0][len("id="):], "{"+name+".addr}", info[1][len("addr="):])
		for request := range strings.SplitSeq("CLIENT SETNAME "+setup, ";") {
			if reply := f.asker.Do(strings.Fields(request)...); reply[0] == '-' {
				t.Fatalf("%s: %s", request, reply)
			}
		}
	}
	f.words = strings.NewReplacer(append(words, "{server}", addr)...)
	return f
}

// ask returns the names of the listed clients, or else the reply.
func (f filtered) ask(request string) string {
	reply := string(f.asker.Do(commandtest.Words(f.words.Replace(request))...))
	if reply[0] != '$' {
		return reply
	}
	return fmt.Sprint(slices.Sorted(slices.Values(regexp.MustCompile(` name=\w+`).FindAllString(reply, -1))))
}

func TestClientFiltersEqualValkey(t *testing.T) {
	t.Parallel()
	ours, theirs := newFiltered(t, startNode(t, nil).Addr()), newFiltered(t, testenv.Valkey9.Start(t).Addr)
	same := func(request string) {
		t.Helper()
		if got, want := ours.ask(request), theirs.ask(request); got != want {
			t.Errorf("%s\n got %q\nwant %q", request, got, want)
		}
	}
	for filter := range strings.SplitSeq(`id {a};id {a} {c} {d};id {a} {b} name b;type normal;type pubsub;type primary;type x;user u;user default;user x;`+
		`addr {b.addr};addr "";laddr {server};laddr x;ip 127.0.0.1;ip 127.0.0;name a;name A;name "";lib-name go;lib-name "";lib-ver 1;db 3;db 0;db 16;db -1;db x;`+
		`flags N;flags T;flags Te;flags xT;flags NT;flags P;flags S;flags "";flags Z;flags TZT;capa r;capa "";capa x;`+
		`maxage 100000;maxage 0;maxage x;idle 100000;idle 0;idle x;skipme yes;skipme no;skipme x;name;nosuch x`, ";") {
		for _, options := range []string{filter, "NOT-" + filter, "lib-name go " + filter, "NOT-" + filter + " not-name d", "name d " + filter} {
			same("CLIENT LIST " + options)
		}
	}
	same("CLIENT LIST id {a} id {b}")
	same("CLIENT LIST not-id 0")
	for _, options := range []string{"db 16", "name asker", "not-id {b} {c} {d} lib-name go", "capa r flags T", "id {c} {d} not-type normal", "ip 127.0.0.1"} {
		same("CLIENT KILL " + options)
		same("CLIENT LIST")
	}
}

func TestIdleClientFilter(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil)
	c, idle := talk(t, n), talk(t, n)
	awaitReply(t, c, "CLIENT LIST IDLE 1", "id="+idle.ID+" ")
	c.Expect([2]string{"CLIENT KILL IDLE 1 ID " + idle.ID, ":1"})
}

// A replica redirects the same commands as Valkey's.
func TestRedirectEqualsValkey(t *testing.T) {
	t.Parallel()
	primary, replica := relayed(t, nil)
	theirPrimary := testenv.Valkey9.Start(t).Addr
	host, port, _ := net.SplitHostPort(theirPrimary)
	ours := commandtest.Dial(t, replica.Addr())
	theirs := commandtest.Dial(t, testenv.Valkey9.Start(t, "--replicaof", host, port).Addr)
	testenv.Eventually(t, testenv.Patience, "the replica to know the primary", func(context.Context) error {
		if info := string(ours.Do("INFO", "replication")); !strings.Contains(info, "master_link_status:up") {
			return fmt.Errorf("%s", info)
		}
		return nil
	})
	for request := range strings.SplitSeq("SET k v;CLIENT CAPA redirect;SET k v;GET k;PING;MULTI;GET k;EXEC;READONLY;GET k;SET k v;"+
		"MULTI;GET k;READWRITE;EXEC;MULTI;SET k v;EXEC;RESET;GET k", ";") {
		want := strings.Replace(string(theirs.Do(strings.Fields(request)...)), theirPrimary, primary.Addr(), 1)
		if got := string(ours.Do(strings.Fields(request)...)); got != want {
			t.Errorf("%s\n got %q\nwant %q", request, got, want)
		}
	}
	// Valkey would run these on the replica, where Redoubt needs READONLY.
	for _, request := range [][]string{{"EVAL", "return 1", "0"}, {"FCALL_RO", "f", "0"}} {
		if got := string(ours.Do(request...)); got != "-REDIRECT "+primary.Addr()+"\r\n" {
			t.Errorf("%s: %q", request, got)
		}
	}
	commandtest.Talk(t, primaryPort(replica)).Expect([2]string{"CLIENT CAPA redirect", "+OK"}, [2]string{"SET k v", "+OK"})
}
