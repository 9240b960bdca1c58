package token

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/oidcstub"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestIdentities(t *testing.T) {
	ours, second, unknown := oidcstub.Start(t), oidcstub.Start(t), oidcstub.Start(t)
	ours.Trust(second)
	ids, err := ReadIdentities(ours.File(
		`name: ci, subject: "repo:a.b/shop:*", role: operate, clusters: [shop]`,
		`name: people, subject: "*", claims: {groups: dba, verified: true, org: 123456789}, role: admin`,
		`name: second, subject: bob, role: read, issuer: "`+second.URL+`"`))
	if err != nil {
		t.Fatal(err)
	}
	type claims = map[string]any
	const job = "repo:a.b/shop:ref:refs/heads/main"
	for want, text := range map[string]string{
		"oidc:ci:" + job + " operate [shop]": ours.Token(job, claims{"aud": []string{"x", oidcstub.Audience}}),
		"oidc:people:ada admin []":           ours.Token("ada", claims{"groups": []string{"x", "dba"}, "verified": true, "org": 123456789}),
		"oidc:second:bob read []":            second.Token("bob", nil),
	} {
		if got, err := ids.Authenticate(t.Context(), text); err != nil || fmt.Sprintf("%s %s %s", got.ID, got.Role, got.Clusters) != want {
			t.Errorf("want %s, got %v, %v", want, got, err)
		}
		if got := Redact("a/" + text + "/b"); got != "a/(ID token)/b" {
			t.Errorf("redacted: %s", got)
		}
	}
	for what, text := range map[string]string{
		"another audience":         ours.Token(job, claims{"aud": "other"}),
		"another subject":          ours.Token("repo:aXb/shop:x", nil),
		"a longer subject":         second.Token("bobby", nil),
		"a subject that ends so":   ours.Token("x"+job, nil),
		"a claim is missing":       ours.Token("ada", claims{"groups": "dba", "org": 123456789}),
		"a claim is otherwise":     ours.Token("ada", claims{"groups": "dba", "verified": false, "org": 123456789}),
		"expired":                  ours.Token(job, claims{"exp": time.Now().Unix() - 1}),
		"without an end":           ours.Token(job, claims{"exp": nil}),
		"not yet":                  ours.Token(job, claims{"nbf": time.Now().Unix() + 7200}),
		"another issuer's subject": second.Token(job, nil),
		"another issuer's key":     second.Token(job, claims{"iss": ours.URL}),
		"an unknown issuer":        unknown.Token(job, nil),
		"not signed":               base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + strings.Split(ours.Token(job, nil), ".")[1] + ".",
		"nonsense":                 "a.b.c",
	} {
		if got, err := ids.Authenticate(t.Context(), text); !errors.Is(err, ErrInvalid) {
			t.Errorf("%s: %v, %v", what, got, err)
		}
	}
	if unknown.Asked.Load() > 0 {
		t.Error("a token has chosen whom the control plane asks")
	}
}

func TestKeysOfAnIssuer(t *testing.T) {
	stub := oidcstub.Start(t)
	ids, err := ReadIdentities(stub.File(`name: ci, subject: a, role: read`))
	if err != nil {
		t.Fatal(err)
	}
	var passed atomic.Int64
	began := time.Now()
	ids.issuers[stub.URL].now = func() time.Time { return began.Add(time.Duration(passed.Load())) }
	after := func(d time.Duration, text string, want error) {
		t.Helper()
		passed.Add(int64(d))
		// The library may answer by a fetch that has just ended.
		testenv.Eventually(t, testenv.Patience, fmt.Sprint("the answer is ", want), func(ctx context.Context) error {
			if _, err := ids.Authenticate(ctx, text); !errors.Is(err, want) {
				return fmt.Errorf("it is %v", err)
			}
			return nil
		})
	}
	first := stub.Token("a", nil)
	stub.Away.Store(true)
	after(0, first, ErrIssuerAway)
	stub.Away.Store(false)
	after(askEvery, first, nil)

	stub.Rotate()
	next := stub.Token("a", nil)
	stub.Away.Store(true)
	after(askEvery, next, ErrIssuerAway)
	after(0, first, nil)
	stub.Away.Store(false)
	after(askEvery, next, nil)

	stub.Rotate()
	after(keysFor, next, ErrInvalid)
	asked := stub.Asked.Load()
	for range 20 {
		after(0, first, ErrInvalid)
	}
	if n := stub.Asked.Load() - asked; n > 0 {
		t.Errorf("wrong signatures have caused %d requests", n)
	}

	plain := httptest.NewServer(http.NotFoundHandler())
	defer plain.Close()
	if _, err := ids.issuers[stub.URL].client.Do(&http.Request{Method: http.MethodGet, URL: &url.URL{Scheme: "http", Host: plain.Listener.Addr().String()}}); err == nil {
		t.Error("keys would be taken without TLS")
	}
}

const oneIdentity = "\ufeffidentities:\r\n- name: ci\r\n  issuer: https://127.0.0.1\r\n  audience: a\r\n  subject: s\r\n  role: read\r\n  clusters: [shop]\r\n"

func TestIdentitiesThatAreRefused(t *testing.T) {
	if _, err := parseIdentities([]byte(oneIdentity)); err != nil {
		t.Fatal(err)
	}
	for _, k := range [][3]string{
		{"https", "http", "https URL"}, {"audience: a", "", "audience is required"}, {"subject: s", "", "subject is required"},
		{"subject: s", `subject: "*"`, "every token"}, {"read", "root", "role"}, {"read", "admin", "cannot limit"},
		{"[shop]", "[]", "must name"}, {"[shop]", "", "must name"}, {"clusters", "cluster", "unknown field"},
	} {
		if _, err := parseIdentities([]byte(strings.Replace(oneIdentity, k[0], k[1], 1))); err == nil || !strings.Contains(err.Error(), k[2]) {
			t.Errorf("%q for %q: %v", k[1], k[0], err)
		}
	}
}

func FuzzIdentities(f *testing.F) {
	f.Add(oneIdentity)
	f.Add("e30.eyJpc3MiOiJhIn0.")
	f.Fuzz(func(t *testing.T, text string) {
		issuerOf(text)
		all, err := parseIdentities([]byte(text))
		for _, id := range all {
			if err == nil && id.wants.Matches(nil) {
				t.Errorf("%+v lets in a token without claims", id)
			}
		}
	})
}
