package setup

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/test/bubble"
)

func TestJoinWaitsForARemovedServer(t *testing.T) {
	listed := func(removing bool) home.State {
		return home.State{Self: roster.Machine{ID: "c"}, View: roster.View{Generation: 1, Machines: []roster.Machine{{ID: "c", Removing: removing}}}}
	}
	join := Request{Join: "a:2381"}
	for name, c := range map[string]struct {
		state      home.State
		request    Request
		exitsAfter time.Duration
		failure    string
	}{
		"it is leaving":           {listed(true), join, 5 * time.Second, ""},
		"it is deleting its data": {home.State{Removed: true}, join, 5 * time.Second, ""},
		"its removal is stuck":    {listed(true), join, 2 * joinTimeout, "still being removed"},
		"it is a member":          {listed(false), join, time.Second, home.ErrRunning.Error()},
		"the request is no join":  {listed(true), Request{}, time.Second, home.ErrRunning.Error()},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				dir := home.Dir(t.TempDir())
				held, err := dir.Lock()
				must(t, err)
				defer held.Close()
				must(t, dir.Save(c.state))
				defer time.AfterFunc(c.exitsAfter, func() { held.Close() }).Stop()

				lock, err := Lock(t.Context(), dir, c.request, slog.New(slog.DiscardHandler))
				if c.failure != "" {
					if err == nil || !strings.Contains(err.Error(), c.failure) {
						t.Fatalf("got the error %v, want %q", err, c.failure)
					}
					return
				}
				must(t, err)
				defer lock.Close()
				if _, err := dir.Lock(); !errors.Is(err, home.ErrRunning) {
					t.Errorf("a second lock gave %v", err)
				}
			})
		})
	}
}
