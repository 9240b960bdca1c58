package pairing

import (
	"fmt"

	"github.com/redoubtdb/redoubt/internal/broken"
)

// Op is a kind of step. Its value describes it to operators.
type Op string

// The steps on a whole region.
const (
	Append   Op = "recording the next phase"
	Flush    Op = "copying the log to the standby"
	Close    Op = "closing the mirror" // fences the other region's copier, and applies its last catalog
	SetAside Op = "setting the lost writes aside"
)

// The steps on each of Step.Points.
const (
	End    Op = "ending the log"
	Resume Op = "resuming writes"
	Follow Op = "starting to follow"
	Drain  Op = "reading the mirrored log" // moves a following pointer to the end of the bucket
	Freeze Op = "freezing the log"
	Sweep  Op = "removing late segments" // those of the lost history after the point
	Write  Op = "starting to write"      // from the point
	Fence  Op = "stopping writes"
	Rewind Op = "rewinding the log" // to the point
	Reset  Op = "resetting the log" // rewinds to the end of the bucket
)

// Step is one action of a driver.
type Step struct {
	Op     Op
	Points []Point
	Tag    uint64
	Record *Record // to append
}

// Plan is what a driver does next. It runs the steps in order, stops at a failure, and then observes again.
type Plan struct {
	Steps []Step
	// Waiting says what the region is waiting for. It is settled if there are no steps either.
	Waiting string
}

// Tag returns the tag of the steps under a record. The odd tags are for a fence that cannot wait for the next record.
func (r *Record) Tag() uint64 {
	if broken.Is(broken.UntaggedStep) {
		return 2 * r.Generation
	}
	return 2 * r.Number
}

func wait(format string, args ...any) Plan { return Plan{Waiting: fmt.Sprintf(format, args...)} }

func (p Plan) do(op Op) Plan {
	p.Steps = append(p.Steps, Step{Op: op})
	return p
}

// on adds a step, unless it has no shards.
func (p Plan) on(op Op, tag uint64, points []Point) Plan {
	if len(points) > 0 {
		p.Steps = append(p.Steps, Step{Op: op, Tag: tag, Points: points})
	}
	return p
}

func (p Plan) record(r *Record) Plan {
	p.Steps = append(p.Steps, Step{Op: Append, Record: r})
	return p
}
