package engine

import (
	"testing"
	"time"
)

// attestedToken is attested for a login with a token, which ends in a minute.
func attestedToken(t *testing.T) *transit {
	x := attested(t)
	x.user = x.user.WithTokenRules("rules")
	x.state.LoginUntil = x.now.Unix() + 60
	x.key.attest(x.carriedLogin, x.now)
	return x
}

func TestCarriedLoginsWithTokens(t *testing.T) {
	if x := attestedToken(t); x.key.verify(x.carriedLogin, x.now) != nil {
		t.Error("a login is not carried")
	}

	for name, change := range map[string]func(*transit){
		"at its deadline":          func(x *transit) { x.now = x.now.Add(time.Minute) },
		"with a later deadline":    func(x *transit) { x.state.LoginUntil++ },
		"without its deadline":     func(x *transit) { x.state.LoginUntil = 0 },
		"with other rules":         func(x *transit) { x.user = x.user.WithTokenRules("others") },
		"without a proof":          func(x *transit) { x.state.Proof = nil },
		"as a state of version 0":  func(x *transit) { x.state.Proof, x.state.Version = nil, 0 },
		"to a node without tokens": func(x *transit) { x.user = x.user.WithTokenRules("") },
	} {
		x := attestedToken(t)
		change(x)
		if x.key.verify(x.carriedLogin, x.now) == nil {
			t.Errorf("a login is carried %s", name)
		}
	}
}
