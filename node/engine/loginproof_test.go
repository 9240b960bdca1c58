package engine

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/pubsub/broker"
)

func userWith(t *testing.T, rules string) *acl.User {
	t.Helper()
	e := New(Config{})
	var args [][]byte
	for _, word := range strings.Fields("ACL SETUSER app " + rules) {
		args = append(args, []byte(word))
	}
	var w resp.Writer
	e.Lock()
	defer e.Unlock()
	if _, err := e.Run(e.NewSession(1, Peer{}, nil), &w, args); err != nil || string(w.B) != "+OK\r\n" {
		t.Fatalf("%q, %v", w.B, err)
	}
	return e.Users.Get("app")
}

// transit is a login between the node that has attested it and the one that verifies it.
type transit struct {
	carriedLogin
	key *LoginKey
	now time.Time
}

func attested(t *testing.T) *transit {
	x := &transit{key: newLoginKey(), now: time.Unix(1_800_000_000, 0), carriedLogin: carriedLogin{
		state: &State{Version: stateVersion, ID: 7, User: "app", Subscriptions: &broker.Subscriptions{Names: [][][]byte{{[]byte("c")}, nil}}},
		user:  userWith(t, "on >a >b"), peer: Peer{Addr: "127.0.0.1:1", Local: "127.0.0.1:2"}, carrier: "relay",
	}}
	x.key.Derive("secret", "shop", 0)
	x.key.attest(x.carriedLogin, x.now)
	b, err := json.Marshal(x.state)
	if x.state = new(State); err != nil || json.Unmarshal(b, x.state) != nil {
		t.Fatalf("%s, %v", b, err)
	}
	return x
}

func TestLoginProofIsBound(t *testing.T) {
	for want, changes := range map[bool]map[string]func(*transit){
		true: {
			"at the end of its lifetime": func(x *transit) { x.now = x.now.Add(proofLifetime) },
			"a slow clock":               func(x *transit) { x.now = x.now.Add(-proofLifetime) },
			"reordered passwords":        func(x *transit) { x.user = userWith(t, "on >b >a +get") },
			"no password needed":         func(x *transit) { x.user = userWith(t, "on nopass") },
		},
		false: {
			"no proof":           func(x *transit) { x.state.Proof = nil },
			"version 0":          func(x *transit) { x.state.Version = 0 },
			"expired":            func(x *transit) { x.now = x.now.Add(proofLifetime + time.Second) },
			"from the future":    func(x *transit) { x.now = x.now.Add(-proofLifetime - time.Second) },
			"extended":           func(x *transit) { x.state.Proof.Issued++ },
			"client id":          func(x *transit) { x.state.ID++ },
			"client address":     func(x *transit) { x.peer.Addr += "0" },
			"endpoint":           func(x *transit) { x.peer.Local += "0" },
			"relay":              func(x *transit) { x.carrier = "other" },
			"user":               func(x *transit) { x.state.User = "admin" },
			"subscriptions":      func(x *transit) { x.state.Subscriptions.Names = [][][]byte{nil, {[]byte("c")}} },
			"a removed password": func(x *transit) { x.user = userWith(t, "on >a") },
			"a disabled user":    func(x *transit) { x.user = userWith(t, "off >a >b") },
			"a deleted user":     func(x *transit) { x.user = nil },
			"secret":             func(x *transit) { x.key.Derive("other", "shop", 0) },
			"cluster":            func(x *transit) { x.key.Derive("secret", "hr", 0) },
			"shard":              func(x *transit) { x.key.Derive("secret", "shop", 1) },
			"no key and no MAC":  func(x *transit) { x.key.Derive("", "shop", 0); x.state.Proof.MAC = nil },
		},
	} {
		for name, change := range changes {
			x := attested(t)
			change(x)
			if err := x.key.verify(x.carriedLogin, x.now); (err == nil) != want {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

// Another MAC would close every logged-in connection during an upgrade.
func TestLoginProofIsStable(t *testing.T) {
	if got := fmt.Sprintf("%x", attested(t).state.Proof.MAC); got != "2d0eda6966245a7e2c21acab0342d0ce4ee5f3a186c0b598f464c78cdd7e8021" {
		t.Error(got)
	}
}
