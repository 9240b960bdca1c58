package server

import (
	"time"

	"github.com/redoubtdb/redoubt/node/engine"
)

// How long batches are told from short ones.
const (
	// longBatch is the average of a connection's batches from which the next one is
	// taken for a long one: tens of short commands.
	longBatch = 200 * time.Microsecond
	// paceMemory is over about how many batches the average is taken. One counts
	// as engine.BatchTime at most: one in which the process was not given a processor
	// makes no connection one that asks for a lot.
	paceMemory = 8
	// fewBytes is how many bytes of arguments a short batch of a new connection
	// has.
	fewBytes = 16 << 10
)

// pace is what is known of how long one connection's batches take.
type pace struct {
	average int32 // nanoseconds
	batches int32 // up to paceMemory
}

// note adds a batch.
func (p *pace) note(took time.Duration) {
	p.average += (int32(min(took, engine.BatchTime)) - p.average) / paceMemory
	p.batches = min(p.batches+1, paceMemory)
}

// slow reports whether the recent batches were long.
func (p *pace) slow() bool { return time.Duration(p.average) > longBatch }

// long reports whether the next batch is expected to be long: by those before,
// or for a new connection by what it asks for; fast is asked only then.
func (p *pace) long(fast func() bool) bool {
	return p.slow() || p.batches < paceMemory && !fast()
}
