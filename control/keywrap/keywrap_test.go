package keywrap

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/test/kmsstub"
)

// wrapped is the key "private" of a certificate of shop, wrapped by a KMS.
func wrapped(t *testing.T) (*kmsstub.Server, *Keys, fleet.WrappedKey) {
	kms := kmsstub.Start(t)
	kms.Use(t)
	keys, err := Open([]string{"awskms:" + kms.NewKey(), "awskms:" + kms.NewKey()})
	if err != nil {
		t.Fatal(err)
	}
	w, err := keys.Wrap(t.Context(), keys.IDs()[1], "shop", Certificate, "private")
	if err != nil {
		t.Fatal(err)
	}
	return kms, keys, w
}

func TestKeysAreBound(t *testing.T) {
	_, keys, w := wrapped(t)
	for cluster, p := range map[string]Purpose{"shop": Authority, "other": Certificate} {
		if _, err := keys.Unwrap(t.Context(), cluster, p, w); !errors.Is(err, masterkey.ErrRefused) {
			t.Errorf("as the key of %s of %s: %v", p, cluster, err)
		}
	}
	if _, err := (*Keys)(nil).Unwrap(t.Context(), "shop", Certificate, w); err == nil || !strings.Contains(err.Error(), w.By) {
		t.Errorf("the key that is missing is not named: %v", err)
	}
}

func TestOpenerTriesUntilItHasAKeyAndKeepsIt(t *testing.T) {
	kms, keys, w := wrapped(t)
	arn := strings.TrimPrefix(w.By, "awskms:")
	kms.Refuse(arn, "DisabledException")
	o := NewOpener(keys, slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { o.Run(ctx) })
	news := make(chan outcome, 8)
	use := func(lookup Lookup) {
		plain, err := lookup("shop", &fleet.TLS{Wrapped: w})
		news <- outcome{plain.Key, err}
	}
	expect := func(private string, err error) {
		t.Helper()
		if got := <-news; got.private != private || !errors.Is(got.err, err) {
			t.Fatalf("%q, %v; want %q, %v", got.private, got.err, private, err)
		}
	}
	o.Use(use)
	expect("", ErrNotYet)
	expect("", masterkey.ErrRefused)
	kms.Refuse(arn, "")
	expect("private", nil)
	kms.SetAway(true)
	o.Use(use)
	expect("private", nil)

	next := NewOpener(keys, o.log)
	next.Know("shop", &fleet.TLS{Key: "private", Wrapped: w})
	next.Use(use)
	expect("private", nil)
}
