package api_test

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
)

// audited is an API behind proxies in 203.0.113.0/24. end returns the lines of its audit log.
func audited(t *testing.T) (admin caller, end func() []string) {
	var out apitest.Log
	l := audit.New(audit.Options{}, audit.Stream("test", &out))
	t.Cleanup(func() { l.Close() })
	a := apitest.StartWith(t, api.Access{Audit: l, TrustedProxies: []netip.Prefix{netip.MustParsePrefix("203.0.113.0/24")}})
	s, err := api.Serve(t.Context(), "127.0.0.1:0", a.Handler, nil, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return caller{t, a, a.Tokens[wire.Admin]}, func() []string {
		if err := errors.Join(s.Close(), l.Close()); err != nil {
			t.Fatal(err)
		}
		return strings.Split(strings.TrimSpace(out.String()), "\n")
	}
}

func TestChangesAreAudited(t *testing.T) {
	admin, end := audited(t)
	const first, second = "the-first-long-password", "the-second-long-password"
	steps := []struct {
		status                 int
		request, action, holds string
	}{
		{201, `POST users {"name":"u","access_string":"on","passwords":["` + first + `"]}`, "user.create ok users/u", `"access_string":{"to":"on"}`},
		{200, `PATCH users/u {"version":1,"access_string":"off"}`, "user.update ok users/u", `"changes":{"access_string":{"from":"on","to":"off"}},`},
		{200, `PATCH users/u {"version":2,"passwords":["` + second + `"]}`, "user.update ok users/u", `"changes":{"passwords":{"from":["(secret)"],"to":["(secret)"]}},`},
		{422, `PATCH users/u {"version":3,"access_string":"on ` + second + `"}`, "user.update failed users/u", `"invalid: access_string"`},
		{200, `DELETE users/u`, "user.delete ok users/u", `"access_string":{"from":"off"}`},
		{201, `POST clusters {"name":"c","node_memory":"1GiB","acl_name":"open-access","description":"` + admin.token + `"}`, "cluster.create ok clusters/c", `"operation":"`},
		{202, `POST clusters/c/failover {"to":"n"}`, "cluster.failover ok clusters/c", `"to":{"to":"n"}`},
		{409, `POST clusters/c/promote {"generation":1}`, "cluster.promote failed clusters/c", `no mirror_store`},
		{201, `POST snapshots {"name":"s","cluster_name":"c"}`, "snapshot.create ok snapshots/s", `"cluster":"c"`},
		{202, `DELETE clusters/c {"final_snapshot_name":"last"}`, "cluster.delete ok clusters/c", `"final_snapshot_name":{"to":"last"}`},
		{200, `POST hosts/h1/drain`, "host.drain ok hosts/h1", `"draining":{"from":false,"to":true}`},
		{404, `DELETE tokens/` + admin.token, "token.delete failed tokens/", `(secret)`},
		{201, `POST tokens {"role":"read","clusters":["c"]}`, "token.create ok tokens/", `"clusters":{"to":["c"]}`},
	}
	var last string
	for _, s := range steps {
		last = admin.do(s.status, s.request)
		admin.do(200, "GET users")
	}
	lines := end()
	if len(lines) != len(steps) {
		t.Fatalf("%q", lines)
	}
	for i, line := range lines {
		e := parsed[audit.Event](t, line)
		if !strings.HasPrefix(fmt.Sprint(e.Action, " ", e.Outcome, " ", e.Resource), steps[i].action) || !strings.Contains(line, steps[i].holds) || e.Actor != "token "+token.IDOf(admin.token) {
			t.Errorf("%s: %s", steps[i].request, line)
		}
		for _, secret := range []string{first, second, admin.token, string(parsed[wire.CreatedToken](t, last).Secret)} {
			if strings.Contains(line, secret) || strings.Contains(line, fmt.Sprintf("%x", sha256.Sum256([]byte(secret)))) {
				t.Errorf("a secret: %s", line)
			}
		}
	}
}

func TestRefusalsAreAudited(t *testing.T) {
	admin, end := audited(t)
	var refused, failed int64 = 0, 10 * api.Failures
	for _, r := range api.Routes() {
		if r.Role.Includes(wire.ReadData) {
			refused++
			admin.a.Do(t, apitest.Request{Method: r.Method, Path: concrete(r.Path), Token: admin.a.Tokens[wire.Read]})
		}
	}
	for range failed {
		admin.a.Do(t, apitest.Request{Method: http.MethodGet, Path: "/v1/hosts", Token: "a-password", From: "198.51.100.1:1"})
	}
	for _, line := range end() {
		switch e := parsed[audit.Event](t, line); {
		case e.Outcome != audit.Denied || strings.Contains(line, "a-password"):
			t.Error(line)
		case e.Action == "api.login" && strings.HasPrefix(e.Address, "198.51.100.1"):
			failed -= max(e.Count, 1)
		default:
			refused--
		}
	}
	if refused != 0 || failed != 0 {
		t.Errorf("%d refusals and %d failed logins are missing", refused, failed)
	}
}

func TestAuditHasTheClientsAddress(t *testing.T) {
	admin, end := audited(t)
	const proxy = "203.0.113.1:1"
	cases := []struct{ peer, header, address, via string }{
		{"198.51.100.1:1", "192.0.2.1", "198.51.100.1:1", ""},
		{proxy, "", proxy, ""},
		{proxy, "192.0.2.1, 198.51.100.2", "198.51.100.2", proxy},
		{proxy, "192.0.2.1, [2001:db8::1]:5, ::ffff:203.0.113.2", "2001:db8::1", proxy},
		{proxy, "192.0.2.1, unknown", proxy, ""},
	}
	for _, k := range cases {
		admin.a.Do(t, apitest.Request{Method: http.MethodGet, Path: "/v1/hosts", From: k.peer, Header: map[string]string{"X-Forwarded-For": k.header}})
	}
	lines := end()
	for i, k := range cases {
		if e := parsed[audit.Event](t, lines[i]); e.Address != k.address || e.Via != k.via {
			t.Errorf("%v: %s", k, lines[i])
		}
	}
}

func TestRestoreIsAuditedWithoutItsPatterns(t *testing.T) {
	admin, end := audited(t)
	admin.do(201, `POST clusters {"name":"shop","node_memory":"1GiB","acl_name":"open-access"}`)
	if err := etcdfence.Open(admin.a.Etcd, "shop", 0, etcdfence.Options{}).Initialize(t.Context(), etcdfence.Sealed{Seq: 1, Epoch: 1, EpochBase: 1}); err != nil {
		t.Fatal(err)
	}
	admin.do(202, `POST clusters/shop/start-restore {"basis":{"id":"a","checksum":"c","request":{"at_seq":1,"match":["patient:ann"]}}}`)
	if text := strings.Join(end(), "\n"); strings.Contains(text, "patient") || !strings.Contains(text, `"match":["(redacted)"]`) {
		t.Error(text)
	}
}
