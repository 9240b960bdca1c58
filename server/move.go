package server

import (
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/control/agent"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/process"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// recordAddress updates a roster that has this machine elsewhere. Only the operator's request counts, so that a
// directory that was left behind does not take the server back.
func (s *supervisor) recordAddress(ctx context.Context, v roster.View) (roster.View, error) {
	if record, _ := v.ByID(s.self.ID); !s.state().Moved {
		return v, fmt.Errorf("server %s has moved to %s since this directory was in use. If it no longer runs there, run `redoubt server remove %[1]s` on "+
			"another server. To use this machine, %[3]s", record.Name, record.At(record.EtcdPort), fmt.Sprintf(home.RejoinAdvice, s.dir))
	}
	ctx, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
	defer cancel()
	v, err := roster.Move(ctx, s.etcd, s.self)
	if err != nil {
		return v, fmt.Errorf("changing its address: %w", err)
	}
	return v, nil
}

// finishMove stops the nodes and the relay that listen on the former address, unless a recovery needs their memory.
// The agent starts new ones.
func (s *supervisor) finishMove() error {
	if state := s.state(); !state.Moved || state.View.Recovering {
		return nil
	}
	s.services.stop()
	if err := agent.StopAll(s.dir.Path(home.Agent), process.StopTimeout); err != nil {
		return err
	}
	s.log.Info("changed the server's address", "address", s.self.Address)
	return s.update(func(next *home.State) { next.Moved = false })
}
