package tokens

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/oidcstub"
)

type claims = map[string]any

// fixture has the users app and app2 for the subject "app", and shared1 and shared2, which cannot be told apart.
type fixture struct {
	*Verifier
	t      *testing.T
	issuer *oidcstub.Issuer
	source idtoken.Issuer
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{Verifier: NewVerifier(), t: t, issuer: oidcstub.NewOffline(t, "https://issuer.example")}
	f.source = idtoken.Issuer{URL: f.issuer.URL, KeepSeconds: 3600}
	users := map[string]*idtoken.Acceptor{}
	for name, trust := range map[string]idtoken.Trust{
		"app": {Audience: oidcstub.Audience, Subject: "app"}, "app2": {Audience: "second", Subject: "app"},
		"shared1": {Audience: oidcstub.Audience, Subject: "shared"}, "shared2": {Audience: oidcstub.Audience, Subject: "shared"},
	} {
		trust.Issuer = f.source
		acceptor, err := idtoken.NewAcceptor(trust)
		if err != nil {
			t.Fatal(err)
		}
		users[name] = acceptor
	}
	f.SetUsers(users)
	return f
}

// publish gives the verifier the issuer's current keys.
func (f *fixture) publish() {
	b, err := json.Marshal(idtoken.Record{Keys: []byte(f.issuer.Keys()), Fetched: time.Now()})
	if err != nil {
		f.t.Fatal(err)
	}
	f.SetKeys(map[string]string{f.source.ID(): string(b)})
}

// expect compares a summary of the verdict, such as "guess awaits: its key".
func (f *fixture) expect(name, token, want string) Verdict {
	f.t.Helper()
	v := f.Check(name, token, time.Now())
	got := "ok " + v.User
	if v.Err != nil {
		got = map[bool]string{true: "guess", false: "excused"}[v.Guess] + map[bool]string{true: " awaits"}[v.AwaitsKeys] + ": " + v.Err.Error()
	}
	if !strings.HasPrefix(got, want) || strings.Contains(got, token) {
		f.t.Errorf("as %s: got %q, want %q", name, got, want)
	}
	return v
}

func TestVerdicts(t *testing.T) {
	f := newFixture(t)
	f.publish()
	token, forger := f.issuer.Token, oidcstub.NewOffline(t, f.issuer.URL)

	f.expect("app", token("app", nil), "ok app")
	f.expect("app", token("app", nil)+"\r\n", "ok app")
	f.expect("app", "Bearer "+token("app", nil), "guess: it is not a signed JWT: leave out any quotes, and the word Bearer")
	f.expect("app", "a long password", "guess: it is not a signed JWT")
	f.expect("app", token("other", nil), `guess: its subject or its other claims are not those of the user: its subject is "other"`)
	f.expect("app", token("app", claims{"iss": "https://other.example"}), "guess: it is from another issuer")
	f.expect("app", token("app", claims{"exp": 1}), "excused: the token is not valid: it expired")
	f.expect("app2", token("app", nil), "excused: the token is not valid: its audience")
	f.expect("app", forger.Token("app", nil), "guess awaits: its signature is wrong")
	f.expect("app", forger.Token("app", claims{"exp": 1}), "guess: its signature is wrong")
	f.expect("app", forger.Token("forged subject", nil), "guess: its signature is wrong")

	// The name that Entra's providers send.
	const object = "0b1c2d3e-0000-4000-8000-000000000001"
	f.expect(object, token("app", claims{"oid": object}), "ok app")
	f.expect(object, token("app", claims{"oid": object, "aud": "second"}), "ok app2")
	f.expect(object, token("app", claims{"oid": object, "aud": "https://redis.azure.com"}), "excused: the token is not valid: its audience")
	f.expect(object, forger.Token("app", claims{"oid": object}), "guess awaits")
	f.expect(object, token("app", nil), "guess: no enabled user")
	f.expect("", token("app", nil), "guess: no enabled user")
	f.expect("shared", token("shared", nil), "guess: several users")
}

func TestTokenIsValidNoLongerThanItsKey(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t)
		old := f.issuer.Token("app", nil)
		waiting := f.expect("app", old, "excused awaits: the keys of its issuer have not been fetched")
		if f.HasNewKeys(waiting, time.Now()) {
			t.Error("there are new keys before any were fetched")
		}
		f.publish()
		if !f.HasNewKeys(waiting, time.Now()) {
			t.Error("the first keys are not new")
		}
		accepted := f.expect("app", old, "ok app")

		f.issuer.RotateTo("next")
		waiting = f.expect("app", f.issuer.Token("app", nil), "guess awaits: its key is not among")
		f.publish()
		f.expect("app", old, "guess awaits: its key is not among")

		current := f.issuer.Token("app", nil)
		time.Sleep(time.Hour - time.Second)
		f.expect("app", current, "ok app")
		time.Sleep(time.Second)
		f.expect("app", current, "excused awaits: the keys of its issuer have not been fetched since")
		if f.HasNewKeys(waiting, time.Now()) {
			t.Error("expired keys are new")
		}
		if accepted.At(time.Now().Add(24*time.Hour)).Err == nil {
			t.Error("a verdict outlasts its token")
		}
	})
}

func TestCacheIsBounded(t *testing.T) {
	f := newFixture(t)
	f.publish()
	for i := range maxVerified {
		f.verified[[32]byte{byte(i), byte(i >> 8)}] = signature{}
	}
	f.expect("app", f.issuer.Token("app", nil), "ok app")
	if len(f.verified) > maxVerified {
		t.Errorf("it has %d entries", len(f.verified))
	}
}

func TestRequestsForKeysAreLimited(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t)
		var sent atomic.Int64
		go f.Requests.Run(t.Context(), func(_ context.Context, id string) {
			if id != f.source.ID() {
				t.Errorf("a request for %s", id)
			}
			sent.Add(1)
		})
		for i := range 30 {
			f.expect("app", f.issuer.Token("app", claims{"jti": fmt.Sprint(i)}), "excused awaits")
			time.Sleep(requestEvery / 10)
		}
		synctest.Wait()
		if n := sent.Load(); n < 3 || n > 4 {
			t.Errorf("%d requests in three intervals", n)
		}
	})
}
