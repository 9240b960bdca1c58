package controlapi

import (
	"errors"
	"fmt"
	"testing"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/wire"
)

func TestLostQuorumIsStatedOnce(t *testing.T) {
	for code, want := range map[string]string{
		"NoQuorum":  "listing: NoQuorum: the cause\n  -> the advice",
		"DiskSpace": "listing: no quorum.\nDiskSpace: the cause\n  -> the advice",
	} {
		answer := new(apiclient.Error)
		answer.Detail = "no quorum"
		answer.Health = &wire.Health{Conditions: []wire.Condition{{Code: code, Severity: wire.SeverityCritical, Message: "the cause", Advice: "the advice"}}}

		err := Explain(fmt.Errorf("listing: %w", answer))
		if err.Error() != want || !errors.Is(err, answer) {
			t.Errorf("got %q, want %q", err, want)
		}
	}
}
