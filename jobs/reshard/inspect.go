package reshard

import (
	"context"
	"reflect"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

// coordinatorPatience is how long a step may be due, beyond the pause between rounds, before the job counts as abandoned.
const coordinatorPatience = 4 * time.Second

// Unfinished describes a job that has begun and not ended. Its JSON form is printed by `redoubt status --json`.
type Unfinished struct {
	Goal       Goal      `json:"goal"`
	State      State     `json:"state"`
	Started    time.Time `json:"started"`
	Slots      int       `json:"slots_moved"`
	TotalSlots int       `json:"slots_total"`
	Waiting    string    `json:"waiting_for,omitempty"` // as in Progress
	// Abandoned reports that the next step is due and no coordinator takes it. A coordinator holds no lease, so its
	// absence shows only once the moves in progress have ended.
	Abandoned bool `json:"abandoned"`
}

// Inspect returns the unfinished job, or nil, without claiming it. If a step is due, it waits some seconds for a
// coordinator to take it.
func (c *Coordinator) Inspect(ctx context.Context) (*Unfinished, error) {
	var first *actions
	for began := time.Now(); ; {
		waited := time.Since(began)
		if err := c.load(ctx); err != nil || !c.job.Unfinished() {
			return nil, err
		}
		o, err := c.observe(ctx)
		if err != nil {
			return nil, err
		}
		a := decide(c.job, o)
		u := &Unfinished{Goal: c.job.Goal, State: c.job.State, Started: c.job.Started, Slots: a.progress.Slots, TotalSlots: a.progress.TotalSlots, Waiting: a.progress.Waiting}
		if a.progress = (Progress{}); first == nil {
			first = &a
		}
		if !a.due() || !reflect.DeepEqual(a, *first) {
			return u, nil
		}
		if u.Abandoned = waited > coordinatorPatience+time.Duration(len(o.slots))*pausePerShard; u.Abandoned {
			return u, nil
		}
		if err := backoff.Sleep(ctx, surveyPause); err != nil {
			return nil, err
		}
	}
}

// due reports whether a coordinator has anything to write.
func (a *actions) due() bool {
	return a.finished || len(a.states)+len(a.request)+len(a.cancel)+len(a.remove) > 0
}
