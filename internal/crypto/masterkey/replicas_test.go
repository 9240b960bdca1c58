package masterkey

import (
	"errors"
	"testing"

	"github.com/redoubtdb/redoubt/test/kmsstub"
)

func TestReplicaOpensWhatALostRegionHasWrapped(t *testing.T) {
	kms := kmsstub.Start(t)
	kms.Use(t)
	arns, unrelated := kms.NewMultiRegionKey("us-east-1", "us-west-2"), kms.NewMultiRegionKey("us-east-1")[0]
	east, west := arns[0], arns[1]
	w, err := mustOpen(t, east).Wrap(t.Context(), []byte("secret"), nil)
	if err != nil {
		t.Fatal(err)
	}
	asked := kms.LoseRegion("us-east-1")
	for _, c := range []struct {
		keys []string
		lost int
	}{{[]string{west}, 0}, {[]string{unrelated, west, east}, 0}, {[]string{east, west}, 1}} {
		if got, err := mustOpen(t, c.keys...).Only(w.Key).Unwrap(t.Context(), w, nil); string(got) != "secret" || asked() != c.lost {
			t.Errorf("with %v: %q, %v, after %d requests to the lost region", c.keys, got, err, asked())
		}
	}
	if _, err := mustOpen(t, unrelated).Unwrap(t.Context(), w, nil); !errors.Is(err, ErrMissing) {
		t.Errorf("with another key: %v", err)
	}
	kms.Refuse(west, "DisabledException")
	if _, err := mustOpen(t, west, east).Unwrap(t.Context(), w, nil); err == nil || errors.Is(err, ErrRefused) {
		t.Errorf("while one replica may return: %v", err)
	}
	if got := mustOpen(t, west).Localize([]byte(east + "," + unrelated)); string(got) != west+","+unrelated {
		t.Errorf("localized: %s", got)
	}
}
