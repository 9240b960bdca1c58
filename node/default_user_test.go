package node

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/internal/etcd/userrules"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestLoginByPasswordAlone(t *testing.T) {
	t.Parallel()
	const noAuth = "-NOAUTH Authentication required."
	addr := testenv.FreeAddr(t)
	network := testenv.NewProxy(t, addr)
	first := startNode(t, func(c *Config) { c.Listen, c.Announce, c.ManagedUsers = addr, network.Addr(), true })
	cfg := first.cfg
	cfg.NodeID, cfg.Listen, cfg.PrimaryListen, cfg.Announce, cfg.Metrics = "n2", "127.0.0.1:0", testenv.FreeAddr(t), "", nil
	second := runNode(t, cfg)
	awaitTrue(t, "a replica", func() bool {
		return canTakeOver(first.replicas(), "n2")
	})
	changes := 0
	set := func(name, rules string) { // returns once both nodes have a later change
		changes++
		marker := fmt.Sprint("marker", changes)
		putUser(t, cfg.Cluster, name, rules)
		putUser(t, cfg.Cluster, marker, "off")
		for _, n := range []*Node{first, second} {
			awaitTrue(t, "the change of "+name, func() bool {
				n.engine.Lock()
				defer n.engine.Unlock()
				return n.engine.Users.Get(marker) != nil
			})
		}
	}
	rules := func(password string) string { return fmt.Sprintf("on #%x ~n* +@all", sha256.Sum256([]byte(password))) }
	set("shop", rules("pw"))
	set("other", rules("another"))
	set("default", userrules.ForAlias("shop"))

	direct := dial(t, first)
	for _, login := range []string{"AUTH pw", "AUTH default pw", "HELLO 2 AUTH default pw", "AUTH shop pw"} {
		direct.Expect([2]string{"RESET", "+RESET"}, [2]string{strings.Replace(login, "pw", "another", 1), wrongPass}, [2]string{"GET n", noAuth})
		if reply := direct.Get(login); direct.Get("ACL WHOAMI") != "shop" || !strings.HasPrefix(direct.Get("GET secret"), "-NOPERM") {
			t.Fatalf("%s does not give the name and the rights of shop: %s", login, reply)
		}
	}
	if denials := direct.Get("ACL LOG"); strings.Contains(denials, "username default") || !strings.Contains(denials, "username shop") {
		t.Errorf("the failed logins are not those of shop: %s", denials)
	}

	// Open connections keep their user when the alias changes, also at the next primary.
	forwarded := map[string]*commandtest.Talker{
		"n-relay": commandtest.Whisper(t, cfg.PrimaryListen), "n-sidecar": commandtest.Whisper(t, startSidecar(t, nil, second.Addr()).Addr()),
	}
	for _, c := range forwarded {
		c.Expect([2]string{"GET n", noAuth}, [2]string{"AUTH pw", "+OK"})
	}
	set("default", userrules.ForAlias("other"))
	network.Blackhole(testenv.Down)
	for key, c := range forwarded {
		c.Send("INCR " + key)
	}
	awaitTrue(t, "the writes to commit", func() bool { return direct.Get("EXISTS n-relay n-sidecar") == ":2" })
	failOver(t, first, second)
	network.Cut()
	for key, c := range forwarded {
		if reply, user := c.Line(), c.Get("ACL WHOAMI"); reply != ":1" || user != "shop" {
			t.Fatalf("%s resumes with %s as %s", key, reply, user)
		}
	}

	dial(t, second).Expect([2]string{"AUTH pw", wrongPass}, [2]string{"AUTH nobody another", wrongPass}, [2]string{"AUTH another", "+OK"})
	for _, unusable := range []string{"on nopass ~* +@all", rules("another") + " off", ""} {
		set("other", unusable)
		dial(t, second).Expect([2]string{"AUTH another", wrongPass}, [2]string{"GET n", noAuth})
	}
	set("other", rules("another"))
	set("default", userrules.ForAlias(""))
	dial(t, second).Expect([2]string{"AUTH another", wrongPass})
	set("shop", "")
	forwarded["n-sidecar"].Gone()
}
