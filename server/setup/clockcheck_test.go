package setup

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/servertest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestClockIsReadBeforeAJoinDespiteExpiredCertificates(t *testing.T) {
	dir, state, cas := servertest.NewHome(t, time.Now().AddDate(-1, 0, 0))
	stop, err := peer.NewServer(state.Self.ID, nil).Listen(state.Self.ServerAddr(), dir, servertest.Quiet)
	must(t, err)
	defer stop()
	ca, err := cas.Peer.Parse()
	must(t, err)
	s := setup{request: Request{Join: state.Self.ServerAddr(), Token: roster.Token{CA: roster.Fingerprint(ca.Certificate())}}}
	testenv.Eventually(t, testenv.Patience, "the server's time", s.checkClockForJoin)

	s.request.Token.CA = "another"
	if s.checkClockForJoin(t.Context()) == nil {
		t.Error("a server of another installation was believed")
	}
}

func TestInitRefusesAWrongClock(t *testing.T) {
	var s setup
	must(t, s.checkClockForInit(t.Context(), servertest.BucketAhead(t, 0)))
	bucket := servertest.BucketAhead(t, time.Hour)
	testenv.Eventually(t, testenv.Patience, "a refusal", func(ctx context.Context) error {
		if !roster.IsRefusal(s.checkClockForInit(ctx, bucket)) {
			return context.DeadlineExceeded // a bucket that answers too late is no witness
		}
		return nil
	})
	s.request.IgnoreClock = true
	must(t, s.checkClockForInit(t.Context(), bucket))
	err := refuseOffset(wallclock.Offset{Min: -time.Hour, Max: -time.Hour}, "the bucket", time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC))
	if want := "shows 2027-01-01T12:00:00Z, but that of the bucket shows 2027-01-01T11:00:00Z"; err == nil || !strings.Contains(err.Error(), want) {
		t.Error(err)
	}
}
