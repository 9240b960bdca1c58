package plane

import (
	"context"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/control/wire"
)

// resignationTimeout is how long the event of a resignation may delay the next leader.
const resignationTimeout = 2 * time.Second

// Fitness is what `redoubt server` knows about a control plane's machine.
type Fitness struct {
	Problem  string // why other machines should lead and run the jobs; "": there is none
	MovesOff bool   // the operator has turned automatic moves off
}

// unfitness returns why this control plane should leave its roles to others, or "".
func (p *Plane) unfitness() string {
	var f Fitness
	if p.cfg.Fitness != nil {
		f = p.cfg.Fitness()
	}
	switch verdict, skew := p.cfg.Clock.Status(); {
	case f.MovesOff:
		return ""
	case verdict.Outvoted():
		return fmt.Sprintf("its clock is %v %v", skew.By.Abs().Round(time.Second), verdict)
	}
	return f.Problem
}

func (p *Plane) fit() bool { return p.unfitness() == "" }

// announceResignation records an event, although the term's context has ended.
func (p *Plane) announceResignation(ctx context.Context) {
	message := "the control plane of " + p.cfg.ID + " resigned as the leader"
	if why := p.unfitness(); why != "" { // the fault may have ended meanwhile
		message += ", because " + why
	}
	p.cfg.Logger.Warn(message)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), resignationTimeout)
	defer cancel()
	if err := p.store.Events.Add(ctx, wire.Event{Resource: "hosts/" + p.cfg.ID, Type: wire.Warning, Reason: "ControlPlaneMoved", Message: message}); err != nil {
		p.cfg.Logger.Warn("cannot record the resignation", "err", err)
	}
}
