package engine

import (
	"errors"
	"testing"
	"time"
)

func TestSealedState(t *testing.T) {
	const state, sealed = `{"proto":2}`, `{"sealed":{"proto":2},"issued":1800000000,"mac":"DOgWy1FGhHZgO/60XdrDVQUHjC1wVqnDQ8Ju26JPC9o="}` // nodes of other versions issue this
	k, now := newLoginKey(), time.Unix(1_800_000_000, 0)
	unsigned, _ := k.SealState([]byte(state), now)
	if _, err := k.UnsealState(unsigned, now); err == nil {
		t.Error("a node without a key accepts a state")
	}
	k.Derive("secret", "shop", 0)
	if got, err := k.UnsealState([]byte(sealed), now); string(got) != state {
		t.Errorf("got %s, %v", got, err)
	}
	if _, err := k.UnsealState([]byte(sealed), now.Add(proofLifetime+time.Second)); !errors.Is(err, ErrLoginRefused) {
		t.Errorf("an old state: %v", err)
	}
}
