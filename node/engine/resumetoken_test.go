package engine

import (
	"encoding/hex"
	"reflect"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/node/pubsub/tracking"
)

// A field that a planned move carries must also survive a crash.
func TestTokenCarriesEveryField(t *testing.T) {
	e := New(Config{})
	s := e.NewSession(1, Peer{}, nil)
	s.db, s.name, s.libName, s.libVer, s.fresh, s.reply = 1, "n", "l", "v", freshOff, replyOff
	s.readonly, s.noTouch, s.followsRedirects, s.watchBroken, s.authenticated = true, true, true, true, true
	s.loginUntil, s.relayLogin = 1, true
	s.noEvict.Store(true)
	s.ensurePins()
	s.tracking = new(tracking.State)
	st := reflect.ValueOf(viewOf(s).state())
	for _, f := range reflect.VisibleFields(st.Type()) {
		if st.FieldByIndex(f.Index).IsZero() != slices.Contains([]string{"Credentials", "Proof", "Subscriptions"}, f.Name) {
			t.Errorf("decide in sessionView whether a token carries State.%s", f.Name)
		}
	}
}

// Nodes of other versions issue this.
func TestTokenFormat(t *testing.T) {
	const text = `{"id":1,"epoch":2,"base":3,"committed":4,"generation":5,"session":{}}`
	mac, _ := hex.DecodeString("e7a74536eec973833b6fa14e436ef33c7c6a5439e15e26e1bfb4c5dbea51c470")
	k := newLoginKey()
	k.Derive("secret", "shop", 0)
	got, ok := k.unseal(append(mac, text...), "relay")
	if want := (token{1, 2, 3, 4, 5, []byte("{}")}); !ok || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, ok)
	}
}
