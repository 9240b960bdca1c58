package verifier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

const (
	// entryTries bounds the entries that one pass announces.
	entryTries = 16
	// reachWithin is how long the primary waits for its own log to reach the entry, at the first try.
	reachWithin = 500 * time.Millisecond
	// silence is how long it waits for a party's next report.
	silence = 30 * time.Second
	// checkEvery is how often it checks both.
	checkEvery = 250 * time.Millisecond
)

var (
	errMissed    = errors.New("a node had already passed the entry")
	errUnreached = errors.New("the log did not reach the entry")
)

// silentError is a party that has stopped answering.
type silentError struct{ party string }

func (e silentError) Error() string {
	return describe(e.party) + " did not answer, or lags too far behind"
}

func describe(party string) string {
	if party == verdict.StorageParty {
		return "storage"
	}
	return "node " + party
}

// comparison is the result of a pass.
type comparison struct {
	verdict.Verdict
	sums       []*verdict.Sums
	incomplete error // why a party that should have taken part did not
}

// without notes such a party. The others can still show a difference, but not that there is none.
func (c *comparison) without(why error) {
	c.Absent, c.incomplete = append(c.Absent, why.Error()), why
}

// chooseNodes returns the nodes that take part, and why the others do not.
func chooseNodes(self string, peers []etcdfence.NodeInfo) (nodes, absent []string) {
	nodes = []string{self}
	for _, p := range peers {
		switch {
		case p.ID == self:
		case p.Checksum != keyspace.TallyVersion:
			absent = append(absent, describe(p.ID)+" runs another version")
		case p.Role == "loading":
			absent = append(absent, describe(p.ID)+" is loading")
		default:
			nodes = append(nodes, p.ID)
		}
	}
	return nodes, absent
}

// runPass finds an entry at which all nodes can begin, and compares their sums there.
func (r *round) runPass(ctx context.Context, p verdict.Pass) (*comparison, error) {
	peers, err := r.env.Shard.Peers(ctx)
	if err != nil {
		return nil, err
	}
	c, ahead := new(comparison), uint64(0)
	p.Checksum = keyspace.TallyVersion
	p.Nodes, c.Absent = chooseNodes(r.env.NodeID, peers)
	for try := 1; try <= entryTries; try++ {
		from := r.position()
		p.Seq, p.Witness = from+ahead, p.Nodes[(1+r.failures)%len(p.Nodes)] // a replica, unless those have failed
		if err := r.write(ctx, &p); err != nil {
			return nil, err
		}
		reports, err := r.collect(ctx, &p, time.Duration(try)*reachWithin)
		switch silent, isSilent := errors.AsType[silentError](err); {
		case err == nil:
			return c, r.decide(ctx, c, &p, reports)
		case errors.Is(err, errMissed):
			ahead = 2 * max(r.position()-from, 1)
		case errors.Is(err, errUnreached):
			ahead = (r.position() - from) / 2
		case isSilent && slices.Contains(p.Nodes[1:], silent.party):
			c.without(err)
			p.Nodes = slices.DeleteFunc(p.Nodes, func(id string) bool { return id == silent.party })
		default:
			return nil, err
		}
	}
	return nil, errors.New("the nodes found no entry at which all could begin")
}

func (r *round) position() (seq uint64) {
	r.locked(func() { _, seq, _ = r.env.Point.Data.Position() })
	return seq
}

// collect waits for the last reports of all parties.
func (r *round) collect(ctx context.Context, p *verdict.Pass, reach time.Duration) (reports map[string]verdict.Report, failed error) {
	began, heard, registered := time.Now(), map[string]time.Time{}, r.env.Peers()
	quiet := func(party string) time.Duration {
		is := func(n etcdfence.NodeInfo) bool { return n.ID == party }
		if slices.ContainsFunc(registered, is) && !slices.ContainsFunc(r.env.Peers(), is) {
			return silence
		}
		return time.Since(cmp.Or(heard[party], began))
	}
	err := r.await(ctx, checkEvery, func(now *view) (done bool) {
		background := p.Number == 1 && !r.requested()
		if now.revision > r.revision || background && (now.requested > r.request || r.interval() == 0) {
			failed = errRestart
			return true
		}
		if now.revision == r.revision {
			for party, report := range now.reports {
				if was := reports[party]; was.Stage != report.Stage || was.Beat != report.Beat {
					heard[party], heard[verdict.StorageParty] = time.Now(), time.Now() // storage waits for the nodes
				}
			}
			reports = now.reports
		}
		if done, failed = checkReports(p.Nodes, reports, quiet); reports[r.env.NodeID].Stage == "" && time.Since(began) > reach && r.position() < p.Seq {
			failed = errUnreached
		}
		return done || failed != nil
	})
	return reports, cmp.Or(err, failed)
}

// checkReports decides whether a pass is complete or has failed. quiet is the time since a party was last heard.
func checkReports(nodes []string, reports map[string]verdict.Report, quiet func(party string) time.Duration) (done bool, _ error) {
	done = true
	for _, party := range append(slices.Clone(nodes), verdict.StorageParty) {
		switch r := reports[party]; {
		case r.Stage == verdict.Done, r.Stage == verdict.Failed && party == verdict.StorageParty && !r.Outage:
		case r.Stage == verdict.Failed:
			return false, fmt.Errorf("%s: %s", describe(party), r.Error)
		case r.Stage == verdict.Missed:
			return false, errMissed
		case quiet(party) >= silence:
			return false, silentError{party}
		default:
			done = false
		}
	}
	return done, nil
}

// decide completes a comparison from the last reports of all parties.
func (r *round) decide(ctx context.Context, c *comparison, p *verdict.Pass, reports map[string]verdict.Report) error {
	c.Time, c.Seq = time.Now().UTC(), p.Seq
	var totals []uint64
	for _, party := range append(slices.Clone(p.Nodes), verdict.StorageParty) {
		report, sums := reports[party], new(verdict.Sums)
		if report.Stage == verdict.Failed {
			c.without(fmt.Errorf("%s: %s", describe(party), report.Error))
			continue
		}
		if report.Unreplayable {
			c.Storage = verdict.Storage{Compared: true, Unreplayable: true}
			continue
		}
		if report.Epoch != reports[r.env.NodeID].Epoch {
			return fmt.Errorf("%s has entry %d of another history", describe(party), p.Seq)
		}
		if err := report.Sums.Open(ctx, r.env.Ring, sums); err != nil {
			return fmt.Errorf("read the checksums of %s: %w", describe(party), err)
		}
		if c.sums, totals = append(c.sums, sums), append(totals, sums.Total()); party == verdict.StorageParty {
			c.Storage = verdict.Storage{Compared: true, Snapshot: report.Snapshot, Trusted: r.record.Trusts(report.Snapshot, c.Nodes[0])}
		} else {
			led := party == r.env.NodeID || report.LedUpTo > r.record.VerifiedSeq || r.record.Last.Disputes(party, report.Data)
			c.Nodes = append(c.Nodes, verdict.Node{ID: party, Data: report.Data, Led: led})
			if report.Inconsistent {
				c.Inconsistent = append(c.Inconsistent, party)
			}
		}
	}
	c.Decide(totals)
	return nil
}
