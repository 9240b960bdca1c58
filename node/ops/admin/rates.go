package admin

import (
	"context"
	"sync"
	"time"
)

const (
	// lookEvery is how often a node looks at its counters and its heap (Redis's hz 10).
	lookEvery = 100 * time.Millisecond
	// publishEvery is how often INFO's figures are kept for when a command takes its
	// time.
	publishEvery = time.Second
)

// rate is how fast a counter grows, on average over its last samples.
type rate struct {
	last    uint64
	samples [16]float64 // a second
	next    int
}

// add takes the counter's value some time after the last one. A counter that is less
// has been set back.
func (r *rate) add(value uint64, after time.Duration) {
	grown := 0.0
	if value >= r.last && after > 0 {
		grown = float64(value-r.last) / after.Seconds()
	}
	r.last = value
	r.samples[r.next] = grown
	r.next = (r.next + 1) % len(r.samples)
}

func (r *rate) perSecond() float64 {
	sum := 0.0
	for _, s := range r.samples {
		sum += s
	}
	return sum / float64(len(r.samples))
}

// rates are those of INFO.
type rates struct {
	mu                      sync.Mutex
	commands, input, output rate
}

// now is how fast the counters grow, a second.
func (r *rates) now() (commands, input, output float64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.commands.perSecond(), r.input.perSecond(), r.output.perSecond()
}

// ResetRates is for CONFIG RESETSTAT.
func (a *Admin) ResetRates() {
	r := &a.rates
	r.mu.Lock()
	defer r.mu.Unlock()
	r.commands, r.input, r.output = rate{}, rate{}, rate{}
}

// Run samples the peaks of memory, the rates and the engine's view until ctx ends.
func (a *Admin) Run(ctx context.Context) error {
	var last, published time.Time
	for looks := 0; ; looks++ {
		if time.Since(published) > publishEvery-lookEvery/2 {
			published = time.Now()
			a.engine.Publish()
		}
		commands, allocated := a.engine.Use()
		a.heapPeak.observe(HeapBytes() + uint64(allocated))
		a.usedPeak.observe(uint64(a.engine.Published().UsedMemory()))
		now := time.Now()
		if after := now.Sub(last); looks > 0 {
			a.rates.mu.Lock()
			a.rates.commands.add(commands, after)
			a.rates.input.add(a.server.Stats.NetInput.Load(), after)
			a.rates.output.add(a.server.Stats.NetOutput.Load(), after)
			a.rates.mu.Unlock()
		}
		last = now
		if a.engine.Activity.Sleep(ctx, lookEvery) != nil {
			return ctx.Err()
		}
	}
}
