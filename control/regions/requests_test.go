package regions

import (
	"errors"
	"testing"

	"github.com/redoubtdb/redoubt/internal/text/advice"
	"github.com/redoubtdb/redoubt/region/pairing"
)

func TestFailureIsInTheAPIsWords(t *testing.T) {
	err := Failure{pairing.Refuse("no source; %w", advice.AdoptMirror)}
	if err.Error() != "no source; set the cluster's mirror_store to none" || !errors.Is(err, pairing.ErrRefused) {
		t.Error(err)
	}
}
