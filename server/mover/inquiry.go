package mover

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/rolemove"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// inquiry collects the machines' reports. One that does not answer is asked through the others, so that a cut link
// silences no witness, and can be told from a dead machine.
type inquiry struct {
	self     string
	machines []roster.Machine
	within   time.Duration // for a machine that answers

	ping    func(context.Context, roster.Machine) error
	direct  func(context.Context, roster.Machine) (rolemove.Report, error)
	forward func(ctx context.Context, via, to roster.Machine) (*rolemove.Report, error)
}

func newInquiry(peers peer.Client, self string, machines []roster.Machine, request peer.Inquiry) inquiry {
	q := inquiry{self: self, machines: machines, within: timing.Tick}
	q.ping = func(ctx context.Context, m roster.Machine) error {
		_, err := peer.Fitness.Call(ctx, peers, m, peer.None{})
		return err
	}
	q.direct = func(ctx context.Context, m roster.Machine) (rolemove.Report, error) {
		if request.Trial {
			return peer.Trial.Call(ctx, peers, m, request.Ports)
		}
		return peer.Fitness.Call(ctx, peers, m, peer.None{})
	}
	q.forward = func(ctx context.Context, via, to roster.Machine) (*rolemove.Report, error) {
		return peer.Forward.Call(ctx, peers, via, peer.Inquiry{Machine: to.Name, Trial: request.Trial, Ports: request.Ports})
	}
	if request.Trial {
		q.within += trialTime
	}
	return q
}

// AskFitness asks other machines for their reports, without a trial.
func AskFitness(ctx context.Context, peers peer.Client, machines []roster.Machine) []rolemove.Report {
	reports, _ := newInquiry(peers, "", machines, peer.Inquiry{}).run(ctx)
	return reports
}

// run returns a report for each machine. That of a silent machine or an earlier version has only the name, so it is
// neither better nor worse than any other. vanished is set for a machine that others have tried in vain too.
func (q inquiry) run(ctx context.Context) (reports []rolemove.Report, vanished []bool) {
	reports, vanished = make([]rolemove.Report, len(q.machines)), make([]bool, len(q.machines))
	var all sync.WaitGroup
	for i, m := range q.machines {
		all.Go(func() {
			reports[i], vanished[i] = q.ask(ctx, m)
			reports[i].Machine = m.Name
		})
	}
	all.Wait()
	return reports, vanished
}

func (q inquiry) ask(ctx context.Context, m roster.Machine) (_ rolemove.Report, vanished bool) {
	type answer struct {
		report *rolemove.Report
		silent bool // for the machine that has forwarded the request
	}
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithTimeout(ctx, q.within+3*timing.Tick/2)
	defer cancel()

	// The request does not wait for the ping, so that all machines run their trials at the same time.
	answers, open := make(chan answer, len(q.machines)), 1
	asking.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, q.within)
		defer cancel()
		r, err := q.direct(ctx, m)
		if err != nil {
			answers <- answer{}
			return
		}
		answers <- answer{report: &r}
	})

	if !q.answers(ctx, m) {
		for _, via := range q.machines {
			if via.Name == m.Name || via.Name == q.self {
				continue
			}
			open++
			asking.Go(func() {
				r, err := q.forward(ctx, via, m)
				if r != nil {
					r.Forwarded = true
				}
				answers <- answer{report: r, silent: r == nil && err == nil}
			})
		}
	}

	for range open {
		a := <-answers
		if a.report != nil {
			return *a.report, false
		}
		vanished = vanished || a.silent
	}
	return rolemove.Report{}, vanished
}

func (q inquiry) answers(ctx context.Context, m roster.Machine) bool {
	ctx, cancel := context.WithTimeout(ctx, timing.Tick)
	defer cancel()
	return q.ping(ctx, m) == nil
}

// answerForward handles peer.Forward.
func (mv *Mover) answerForward(ctx context.Context, request peer.Inquiry) (*rolemove.Report, error) {
	machines := mv.stayingMachines()
	i := slices.IndexFunc(machines, func(m roster.Machine) bool { return m.Name == request.Machine })
	if i < 0 {
		return nil, roster.Refusef("no server is named %s", request.Machine)
	}

	q := newInquiry(mv.Peers, mv.Self.Name, machines, request)
	if !q.answers(ctx, machines[i]) {
		return nil, nil
	}
	r, err := q.direct(ctx, machines[i])
	return &r, err
}
