package backup

import (
	"time"

	"github.com/redoubtdb/redoubt/internal/text/progress"
)

// gauge is told what share of a job is done, and what the job is doing. It is for one goroutine at a time.
type gauge func(share float64, doing string)

// newGauge words a job's progress for its operation, as in "42%, about 3m left (uploading)".
func newGauge(show func(string)) gauge {
	var pace progress.Estimator
	return func(share float64, doing string) {
		if share <= 0 { // the size of the work is not known yet
			show(doing)
			return
		}
		show(pace.Observe(time.Now(), share).String() + " (" + doing + ")")
	}
}

// between is the gauge for a stage that takes the job from one share to another.
func (g gauge) between(from, to float64) gauge {
	return func(share float64, doing string) { g(from+share*(to-from), doing) }
}

// reporting is the worker whose children report to g.
func (w *Worker) reporting(g gauge) *Worker {
	one := *w
	one.gauge = g
	return &one
}
