package clockvote

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/servertest"
)

func TestClockIsReadDespiteTheCertificatesDates(t *testing.T) {
	for _, issued := range []time.Time{time.Now().Add(2 * time.Hour), time.Now().AddDate(-1, 0, 0)} {
		dir, state, _ := servertest.NewHome(t, issued)
		stop, err := peer.NewServer(state.Self.ID, nil).Listen(state.Self.ServerAddr(), dir, servertest.Quiet)
		must(t, err)
		t.Cleanup(stop)
		if offset, err := peer.NewClient(dir).Clock(t.Context(), state.Self); err != nil || offset.Certain().Abs() > time.Second {
			t.Errorf("its own clock is at %v: %v", offset, err)
		}
		foreign, _, _ := servertest.NewHome(t, issued)
		if _, err := peer.NewClient(foreign).Clock(t.Context(), state.Self); err == nil {
			t.Error("a server of another installation is a witness")
		}
		state.Self.ID = "two"
		if _, err := peer.NewClient(dir).Clock(t.Context(), state.Self); err == nil {
			t.Error("another server at the address is taken for the machine")
		}
	}
}
