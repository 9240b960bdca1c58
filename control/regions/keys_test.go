package regions

import (
	"context"
	"errors"
	"testing"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/region/mirror"
)

func TestUsersAreWithheldWithoutTheKey(t *testing.T) {
	keyless := mirror.Config{Extra: func(context.Context) (map[string]string, error) { return nil, nil }}
	withholdUsers(&keyless)
	if _, err := keyless.Extra(t.Context()); !errors.Is(err, masterkey.ErrMissing) {
		t.Errorf("got %v", err)
	}
}
