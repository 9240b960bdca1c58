package discovery

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/relay"
)

const (
	// tryDetourEvery is the pause before each trial of the other relays, and tryDetourFor the limit for one relay.
	tryDetourEvery = time.Second
	tryDetourFor   = 2 * time.Second
	// trialsToOpen is more than one, because in a failover another relay may find the next primary a moment earlier.
	trialsToOpen = 2
	// moveWithin is how long after the loss of a primary the servers have replaced it, if they cannot reach it either.
	moveWithin = 10 * time.Second
	// returnAfter is how long a primary must have been known before clients leave a detour.
	returnAfter = silence
)

// detour is the relay through which the primary has answered in the last trials. The zero value is none.
type detour struct {
	via    answer
	trials int // that have succeeded in a row
}

// open reports whether new clients take the detour.
func (d detour) open() bool { return d.trials >= trialsToOpen }

// afterTrial returns the detour after a trial in which a relay has worked.
func (d detour) afterTrial(worked answer) detour {
	return detour{via: worked, trials: min(d.trials+1, trialsToOpen)}
}

// given returns the detour if it is still needed, and its relay still answers for the cluster.
func (d detour) given(k knowledge) detour {
	if k.primary.Leads > 0 || !slices.ContainsFunc(k.relays, d.leadsTo) {
		return detour{}
	}
	return d
}

func (d detour) leadsTo(a answer) bool { return d.trials > 0 && d.via.key() == a.key() }

// candidates returns the relays to try, beginning with the present one.
//
// The relay on the primary's own machine also works while no other machine reaches the primary. The servers then move
// the primary, and every connection is resumed. So that relay has to wait, unless the seeds name no other machine.
func (d detour) candidates(k knowledge, seeds []address, lostFor time.Duration) []answer {
	besidePrimary := func(hostPort string) bool { return hostOf(hostPort) == k.primaryHost }
	wait := lostFor < moveWithin && slices.ContainsFunc(seeds, func(s address) bool { return !besidePrimary(s.dial) })

	var relays []answer
	for _, a := range k.relays {
		switch {
		case wait && besidePrimary(a.remote):
		case d.leadsTo(a):
			relays = slices.Insert(relays, 0, a)
		default:
			relays = append(relays, a)
		}
	}
	return relays
}

// keepDetour tries the other relays for as long as a standalone cluster has no known primary.
func (f *Finder) keepDetour() {
	for f.changes.Until(f.ctx, func() bool { return f.Epoch() == 0 }) == nil {
		if backoff.Sleep(f.ctx, tryDetourEvery) != nil {
			return
		}
		worked, found := f.tryRelays()
		f.update(f.ctx, func() {
			if found {
				f.detour = f.detour.afterTrial(worked)
			} else {
				f.detour = detour{}
			}
		})
	}
}

// tryRelays returns the first candidate through which the primary answers.
func (f *Finder) tryRelays() (worked answer, found bool) {
	f.mu.Lock()
	candidates := f.detour.candidates(f.known.shards[0], f.seedAddresses(), time.Since(f.since[0]))
	f.mu.Unlock()

	for _, a := range candidates {
		err := f.ping(a)
		if err == nil {
			return a, true
		}
		f.cfg.Logger.Debug("the primary does not answer through another relay", "relay", a.remote, "err", err)
	}
	return answer{}, false
}

// ping sends PING through a relay, as a client without a login.
func (f *Finder) ping(via answer) error {
	ctx, cancel := context.WithTimeout(f.ctx, tryDetourFor)
	defer cancel()
	nc, err := f.cfg.Dialer.dialAsClient(ctx, via)
	if err != nil {
		return err
	}
	defer nc.Close()
	defer context.AfterFunc(ctx, func() { nc.Close() })()

	if _, err := io.WriteString(nc, "*1\r\n$4\r\nPING\r\n"); err != nil {
		return err
	}
	reply, err := bufio.NewReader(nc).ReadSlice('\n')
	if err != nil {
		return err
	}
	if !fromNode(string(reply)) {
		return fmt.Errorf("the reply to PING is %q", reply)
	}
	return nil
}

// fromNode reports whether a reply to PING is that of a node that serves clients. A relay's own errors begin with ERR.
func fromNode(reply string) bool {
	code, _, _ := strings.Cut(strings.TrimSpace(reply), " ")
	return code == "+PONG" || code == "-NOAUTH" || code == "-NOPERM"
}

// reportDetour logs a change of the detour. f.mu is held.
func (f *Finder) reportDetour(before detour) {
	switch now := f.detour; {
	case now.open() && !(before.open() && before.leadsTo(now.via)):
		f.cfg.Logger.Warn("cannot reach the primary, so new connections go through another relay", "relay", now.via.remote)
	case before.open() && !now.open():
		f.cfg.Logger.Info("new connections no longer go through another relay", "relay", before.via.remote)
	}
}

func (f *Finder) currentDetour() detour {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.detour
}

// OnDetour reports whether new clients go through another relay.
func (f *Finder) OnDetour() bool { return f.currentDetour().open() }

// AwaitDetour implements relay.Config.AwaitDetour.
func (f *Finder) AwaitDetour(ctx context.Context) error { return f.changes.Until(ctx, f.OnDetour) }

// PrimaryOrDetour is Primary for a new client of a standalone cluster, which another relay may serve too.
func (f *Finder) PrimaryOrDetour(ctx context.Context) (relay.Target, error) {
	var primary answer
	var d detour
	err := f.changes.Until(ctx, func() bool {
		primary, d = f.layout().shards[0].primary, f.currentDetour()
		return primary.Leads > 0 || d.open()
	})
	if err != nil {
		return relay.Target{}, f.noPrimary(err)
	}
	if primary.Leads > 0 {
		return f.target(primary), nil
	}

	return relay.Target{
		Addr: d.via.remote, Key: d.via.key(),
		Over: func(ctx context.Context) error {
			return f.changes.Until(ctx, func() bool { return !f.currentDetour().leadsTo(d.via) })
		},
		Detour: &relay.Detour{
			Dial:     func(ctx context.Context) (net.Conn, error) { return f.cfg.Dialer.dialAsClient(ctx, d.via) },
			Obsolete: f.awaitStablePrimary,
		},
	}, nil
}

// awaitStablePrimary waits until a primary has been known for returnAfter.
func (f *Finder) awaitStablePrimary(ctx context.Context) error {
	for {
		if err := f.changes.Until(ctx, func() bool { return f.Epoch() > 0 }); err != nil {
			return err
		}
		f.mu.Lock()
		known, left := f.known.shards[0].primary.Leads > 0, returnAfter-time.Since(f.since[0])
		f.mu.Unlock()
		if known && left <= 0 {
			return nil
		}
		if err := backoff.Sleep(ctx, left); err != nil {
			return err
		}
	}
}

// isCutOff reports whether a shard that has had no known primary for some time may have one that only the sidecar
// cannot reach. A detour proves that. Without one, it looks like a primary that is down and has no successor.
func isCutOff(lostFor time.Duration, silentNodes int, d detour) bool {
	return d.open() || lostFor >= moveWithin && silentNodes > 0
}

// CutOff returns how many shards have a primary that cannot be reached, and describes them. A failover does not count.
func (f *Finder) CutOff() (shards int, _ error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	cuts := f.cuts()
	return len(cuts), errors.Join(cuts...)
}

// cuts describes each shard that is cut off. f.mu is held.
func (f *Finder) cuts() (all []error) {
	for _, shard := range slices.Sorted(maps.Keys(f.known.members)) {
		k := f.known.shards[shard]
		if k.primary.Leads > 0 {
			continue
		}
		lostFor, silent := time.Since(f.since[shard]), f.silent(slices.Concat(k.nodes, f.known.members[shard]))
		if !isCutOff(lostFor, len(silent), f.detour) {
			continue
		}

		// The cut began before the watch timed out.
		what := fmt.Errorf("cannot reach the primary for %v", (f.unnoticed[shard] + lostFor).Round(time.Second))
		if f.cfg.Sharded {
			what = fmt.Errorf("shard %d: %w", shard, what)
		}
		if f.detour.open() {
			what = fmt.Errorf("%w, so new connections go through the relay at %s", what, f.detour.via.remote)
		}
		all = append(all, errors.Join(what, errors.Join(silent...)))
	}
	return all
}

// silent returns the problem of each of these nodes that does not answer. f.mu is held.
func (f *Finder) silent(nodes []address) (problems []error) {
	for _, w := range f.watches {
		if w.answer == nil && w.problem != nil && slices.Contains(nodes, w.address) {
			problems = append(problems, fmt.Errorf("%s: %w", w.dial, w.problem))
		}
	}
	return problems
}
