package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/relay/endpoint"
	"github.com/redoubtdb/redoubt/test/oidcstub"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// tokenShard has two nodes with TLS, and the user app, who logs in with tokens. The test acts as the control plane.
type tokenShard struct {
	t             *testing.T
	first, second *Node
	issuer        *oidcstub.Issuer
	trust         idtoken.Trust
	caFile        string

	auditMu sync.Mutex
	audited bytes.Buffer
}

func startTokenShard(t *testing.T, change func(*Config)) *tokenShard {
	certs := newCerts(t)
	s := &tokenShard{t: t, issuer: oidcstub.NewOffline(t, "https://issuer.example"), caFile: certs.path("ca.crt")}
	s.trust = idtoken.Trust{Issuer: idtoken.Issuer{URL: s.issuer.URL, KeepSeconds: 3600}, Audience: oidcstub.Audience, Subject: "app"}
	trail := audit.New(audit.Options{}, audit.Destination{Name: "test", Write: func(_ context.Context, lines []byte) error {
		s.auditMu.Lock()
		defer s.auditMu.Unlock()
		s.audited.Write(lines)
		return nil
	}})
	t.Cleanup(func() { trail.Close() })

	s.first = startNode(t, func(c *Config) {
		c.ManagedUsers, c.TLS, c.Audit = true, certs.config("no"), trail
		if change != nil {
			change(c)
		}
	})
	cfg := s.first.cfg
	cfg.NodeID, cfg.Metrics, cfg.TLS = "n2", nil, certs.config("no")
	cfg.PrimaryListen, cfg.ReaderListen = "127.0.0.1:0", "127.0.0.1:0"
	s.second = runNode(t, cfg)

	s.put("users/app", map[string]any{"rules": "on ~* &* +@all", "oidc": s.trust})
	s.publishKeys()
	awaitTrue(t, "a replica, and the user on both nodes", func() bool {
		return canTakeOver(s.first.replicas(), "n2") &&
			s.first.engine.Users.Tokens.HasUsers() && s.second.engine.Users.Tokens.HasUsers()
	})
	return s
}

func (s *tokenShard) prefix() string { return "/redoubt/" + s.first.cfg.Cluster + "/" }

func (s *tokenShard) put(key string, value any) {
	b, err := json.Marshal(value)
	if err == nil {
		_, err = etcd.Put(s.t.Context(), s.prefix()+key, string(b))
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *tokenShard) publishKeys() {
	s.put("issuer-keys/"+s.trust.Issuer.ID(), idtoken.Record{Keys: []byte(s.issuer.Keys()), Fetched: time.Now()})
}

// sidecar logs in with the token that a test has stored last.
func (s *tokenShard) sidecar(token *atomic.Value, nodes ...string) *endpoint.Sidecar {
	sidecar, err := endpoint.OpenSidecar(endpoint.SidecarConfig{
		Listen: "127.0.0.1:0", Nodes: nodes, NodeTLS: &tlsfiles.Client{CAFile: s.caFile},
		Login: &endpoint.SidecarLogin{User: "app", Token: func() (string, error) { return token.Load().(string), nil }},
	})
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { sidecar.Close() })
	return sidecar
}

func (s *tokenShard) awaitAudit(part string) (all string) {
	testenv.Eventually(s.t, testenv.Patience, "an audit event with "+part, func(context.Context) error {
		s.auditMu.Lock()
		defer s.auditMu.Unlock()
		all = s.audited.String()
		if !strings.Contains(all, part) {
			return errors.New(all)
		}
		return nil
	})
	return all
}

func TestTokenUsersFollowEtcd(t *testing.T) {
	t.Parallel()
	m := managedUsers{grammar: acl.Grammar{Table: Table()}}
	const trust = `{"issuer":{"url":"https://a.example"},"audience":"redoubt","subject":"%s"}`
	step := func(rules, oidc, wantSubject string, wantProblems int) *acl.User {
		t.Helper()
		users, problems := m.update([]etcdfence.User{{Name: "app", Rules: rules, OIDC: oidc}})
		subject := ""
		if a := m.acceptors()["app"]; a != nil && a.String() == users["app"].TokenRules() {
			subject = a.Subject
		}
		if subject != wantSubject || len(problems) != wantProblems {
			t.Errorf("%s %s: it accepts %q, with the problems %v", rules, oidc, subject, problems)
		}
		return users["app"]
	}

	step("on +@all", fmt.Sprintf(trust, "a"), "a", 0)
	step("on +@all", fmt.Sprintf(trust, "b"), "b", 0)
	step("on +futurecommand", fmt.Sprintf(trust, "c"), "c", 1)
	step("off +@all", fmt.Sprintf(trust, "c"), "", 0)
	step("on +@all", fmt.Sprintf(trust, "*"), "", 1)
	step("on +@all", `"a newer form"`, "", 1)
	// A newer version may narrow the rules with a member that this one would not apply.
	step("on +@all", strings.Replace(fmt.Sprintf(trust, "a"), "{", `{"networks":["10.0.0.0/8"],`, 1), "", 1)
	if step("on nopass", fmt.Sprintf(trust, "a"), "a", 0).Authenticate([]byte("any")) {
		t.Error("a user with tokens takes a password")
	}
	if step("on +@all", "", "", 0).TokenRules() != "" {
		t.Error("a user keeps its tokens")
	}
}

func TestLoginWithAToken(t *testing.T) {
	t.Parallel()
	s := startTokenShard(t, nil)
	token := s.issuer.Token("app", nil)
	c := commandtest.Whisper(t, startSidecar(t, &tlsfiles.Client{CAFile: s.caFile}, s.first.TLSAddr()).Addr())
	c.Expect([2]string{"AUTH app " + token, "+OK"}, [2]string{"INCR n", ":1"}, [2]string{"MULTI", "+OK"}, [2]string{"AUTH app " + token, "+QUEUED"})
	if got := c.Get("EXEC"); got != "[+OK]" {
		t.Errorf("AUTH in a transaction: %s", got)
	}

	// A node asks for a key that it does not know.
	s.issuer.RotateTo("next")
	rotated := s.issuer.Token("app", nil)
	late := dial(t, s.second)
	late.Send("AUTH app " + rotated)
	awaitTrue(t, "a request for keys", func() bool {
		resp, err := etcd.Get(t.Context(), s.prefix()+"key-requests/"+s.trust.Issuer.ID())
		return err == nil && resp.Count == 1
	})
	s.publishKeys()
	if late.Line() != "+OK" { // on a slow machine, it has given up
		late.Expect([2]string{"AUTH app " + rotated, "+OK"})
	}

	// The connection needs neither its token nor that key in a failover.
	failOver(t, s.first, s.second)
	c.Expect([2]string{"INCR n", ":2"})

	foreign := s.issuer.Token("stranger", nil)
	late.Expect([2]string{"AUTH app " + foreign, wrongPass}, [2]string{"AUTH " + foreign + " app", wrongPass})
	traces := s.awaitAudit(`its subject is \"stranger\"`) + c.Get("ACL LOG") + c.Get("SLOWLOG GET")
	stored, err := etcd.Get(t.Context(), s.prefix(), clientv3.WithPrefix())
	if err != nil {
		t.Fatal(err)
	}
	for _, kv := range stored.Kvs {
		traces += string(kv.Value)
	}
	if idtoken.Redact(traces) != traces {
		t.Error("a token is in the audit log, ACL LOG, SLOWLOG or etcd")
	}

	putUser(t, s.first.cfg.Cluster, "app", "")
	c.Gone()
}

// A workload that has started a runaway script must be able to end it.
func TestLoginWithATokenDuringASlowScript(t *testing.T) {
	t.Parallel()
	s := startTokenShard(t, nil)
	login := [2]string{"AUTH app " + s.issuer.Token("app", nil), "+OK"}
	looping, watching := dial(t, s.first), dial(t, s.first)
	looping.Expect(login, [2]string{"CONFIG SET busy-reply-threshold 1", "+OK"})
	watching.Expect(login)
	looping.Send(`EVAL "while true do end" 0`)
	awaitTrue(t, "the script to be slow", func() bool { return strings.HasPrefix(watching.Ask("GET k"), "-BUSY") })

	dial(t, s.first).Expect(login, [2]string{"SCRIPT KILL", "+OK"})
}

func TestSidecarLogsIn(t *testing.T) {
	t.Parallel()
	addr := testenv.FreeAddr(t)
	network := testenv.NewProxy(t, addr)
	s := startTokenShard(t, func(c *Config) { c.TLS.Listen, c.TLS.Announce = addr, network.Addr() })
	var token atomic.Value
	token.Store(s.issuer.Token("app", nil))
	sidecar := s.sidecar(&token, s.second.TLSAddr())

	c, subscriber := commandtest.Whisper(t, sidecar.Addr()), commandtest.Whisper(t, sidecar.Addr())
	c.Expect([2]string{"INCR n", ":1"}, [2]string{"RESET", "+RESET"}, [2]string{"AUTH an-old-password", wrongPass})
	if got := c.Get("ACL WHOAMI"); got != "app" || sidecar.LoginProblem() != nil {
		t.Fatalf("logged in as %s, with the problem %v", got, sidecar.LoginProblem())
	}

	// From now on, the issuer is down.
	token.Store(s.issuer.Token("app", map[string]any{"exp": 1}))
	if got := subscriber.Ask("SUBSCRIBE news"); !strings.HasPrefix(got, "-WRONGPASS the token is not valid: it expired") {
		t.Errorf("a new connection gets %s", got)
	}
	subscriber.Gone()
	if problem := fmt.Sprint(sidecar.LoginProblem()); !strings.Contains(problem, "the token expired") || sidecar.Healthy() != nil {
		t.Errorf("the problem is %s, and health %v", problem, sidecar.Healthy())
	}

	direct := dial(t, s.first)
	direct.Expect([2]string{"AUTH app " + s.issuer.Token("app", nil), "+OK"})
	network.Blackhole(testenv.Down)
	c.Send("INCR n")
	awaitTrue(t, "the write to commit", func() bool { return direct.Get("GET n") == "2" })
	failOver(t, s.first, s.second)
	if got := c.Line(); got != ":2" {
		t.Fatalf("the write whose reply was lost: %s", got)
	}
	c.Expect([2]string{"RESET", "+RESET"}, [2]string{"INCR n", ":3"})

	token.Store(s.issuer.Token("stranger", nil))
	if got := commandtest.Whisper(t, sidecar.Addr()).Ask("PING"); !strings.HasPrefix(got, wrongPass) || sidecar.LoginProblem() == nil {
		t.Errorf("a foreign token: %s, with the problem %v", got, sidecar.LoginProblem())
	}
}

func TestSidecarLogsInOnADetour(t *testing.T) {
	t.Parallel()
	addr := testenv.FreeAddr(t)
	network := testenv.NewProxy(t, addr)
	s := startTokenShard(t, func(c *Config) { c.TLS.Listen, c.TLS.Announce = addr, network.Addr() })
	var token atomic.Value
	token.Store(s.issuer.Token("app", nil))
	sidecar := s.sidecar(&token, primaryPort(s.second))
	commandtest.Whisper(t, sidecar.Addr()).Expect([2]string{"INCR n", ":1"})

	network.Cut()
	awaitTrue(t, "the detour", func() bool { return strings.Contains(fmt.Sprint(sidecar.CutOff()), primaryPort(s.second)) })
	commandtest.Whisper(t, sidecar.Addr()).Expect([2]string{"INCR n", ":2"})
	token.Store(s.issuer.Token("stranger", nil))
	if got := commandtest.Whisper(t, sidecar.Addr()).Ask("INCR n"); !strings.HasPrefix(got, wrongPass) {
		t.Errorf("a foreign token: %s", got)
	}
}

// Nothing fetches keys that an operator has given, so only the nodes can notice a rotation.
func TestNodeReportsTokensThatGivenKeysHaveNotSigned(t *testing.T) {
	t.Parallel()
	s := startTokenShard(t, nil)
	giveKeys := func(issuer *oidcstub.Issuer) {
		s.trust.Issuer.Keys = []byte(issuer.Keys())
		s.put("users/app", map[string]any{"rules": "on ~* &* +@all", "oidc": s.trust})
	}
	giveKeys(s.issuer)
	// The fetched keys accept the same tokens, so a later user shows when the node has that change.
	s.put("users/given", map[string]any{"rules": "on ~* &* +@all", "oidc": s.trust})
	verifier := s.first.engine.Users.Tokens
	awaitTrue(t, "the given keys", func() bool { return verifier.Check("given", s.issuer.Token("app", nil), time.Now()).Err == nil })
	reported := func() bool {
		_, found := s.first.reportStatus(insight.Question{Vitals: true}).Vitals.KeyMismatches[s.issuer.URL]
		return found
	}

	const refused = "-WRONGPASS invalid username-password pair or user is disabled."
	rotated, c := oidcstub.NewOffline(t, s.issuer.URL), talk(t, s.first)
	c.Expect([2]string{"AUTH app " + rotated.Token("another subject", nil), refused})
	if reported() {
		t.Error("a token that no keys would make valid is reported")
	}
	c.Expect([2]string{"AUTH app " + rotated.Token("app", nil), refused}, [2]string{"AUTH app " + s.issuer.Token("app", nil), "+OK"})
	if !reported() {
		t.Error("a token with the new key is not reported")
	}

	giveKeys(rotated)
	awaitTrue(t, "new keys to clear the report", func() bool { return !reported() })
}
