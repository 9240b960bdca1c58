package engine

import "slices"

// watchJournal records what a unit changes of other clients' watches, so that a rollback does not
// fail their transactions. Those clients may send WATCH and UNWATCH during a slow script.
type watchJournal struct {
	saved map[*watched]struct{}
	steps []savedWatch
	added []*watched // during the unit, so they have seen its changes
}

type savedWatch struct {
	s      *Session
	w      *watched
	was    watched
	broken bool
}

// save is called before the watches of a key change.
func (j *watchJournal) save(watchers map[*Session]*watched) {
	for s, w := range watchers {
		if _, known := j.saved[w]; known {
			continue
		}
		if j.saved == nil {
			j.saved = map[*watched]struct{}{}
		}
		j.saved[w], j.steps = struct{}{}, append(j.steps, savedWatch{s, w, *w, s.watchBroken})
	}
}

// rollBack is called once the data is restored.
func (j *watchJournal) rollBack(e *Engine) {
	for _, step := range slices.Backward(j.steps) {
		if e.watched[step.w.key][step.s] == step.w {
			*step.w, step.s.watchBroken = step.was, step.broken
		}
	}
	for _, w := range j.added {
		w.observe(e, e.ctx.Now)
	}
}
