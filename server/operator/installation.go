package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/server/etcdstate"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/takeover"
	"github.com/redoubtdb/redoubt/server/timing"
)

const (
	// readyTimeout is how long a command waits for servers.
	readyTimeout = 3 * time.Minute
	// settleTimeout is how long it then waits for promotions.
	settleTimeout = 30 * time.Second
	// refusalTime is how long a command waits for a quorum, or for running voters to become healthy.
	refusalTime = 15 * time.Second
	// streamTimeout covers the read, write and close timeouts of a raft stream, which are 5 s each.
	streamTimeout = 20 * time.Second
)

// Installation runs an operator's commands with the credentials of the local server. It is not safe for concurrent use.
type Installation struct {
	Dir      home.Dir
	State    home.State
	Progress func(why string) // is told the reasons for a long wait; may be nil
	Actor    string           // for the audit log

	etcd      *clientv3.Client
	peers     peer.Client
	liveness  takeover.LivenessCheck
	resources *store.Store // of liveClusters
}

// Open sends no request. It returns home.ErrNotSetUp on a machine that is no server.
func Open(_ context.Context, dir home.Dir) (*Installation, error) {
	state, err := dir.Load()
	if err != nil {
		return nil, err
	}
	etcd, err := member.Dial(dir, state.View.Endpoints()...)
	if err != nil {
		return nil, err
	}
	return &Installation{State: state, Dir: dir, etcd: etcd, peers: peer.NewClient(dir)}, nil
}

// Close closes the connections.
func (in *Installation) Close() {
	_ = in.etcd.Close() // it reports only the cancellation
	in.peers.Close()
}

// reload follows the view that the local supervisor has saved.
func (in *Installation) reload() roster.View {
	if state, err := in.Dir.Load(); err == nil {
		if urls := state.View.Endpoints(); !slices.Equal(urls, in.State.View.Endpoints()) {
			in.etcd.SetEndpoints(urls...)
		}
		in.State = state
	}
	return in.State.View
}

// view returns the current view, or the saved one and false.
func (in *Installation) view(ctx context.Context) (v roster.View, quorum bool) {
	saved := in.reload()
	if v, err := etcdstate.ReadView(ctx, in.etcd); err == nil && v.Generation >= saved.Generation {
		return v, true
	}
	return saved, false
}

// Survey asks all servers for their status. Without a quorum, it asks those that were last known.
func (in *Installation) Survey(ctx context.Context) (s roster.Survey, quorum bool) {
	v, quorum := in.view(ctx)
	s, _ = in.peers.Survey(ctx, v)
	return s, quorum
}

// NoQuorumAdvice says what to do about an etcd without a quorum.
const NoQuorumAdvice = "start the servers that are down. If most voters run from old copies, or they or their data are lost for good, run `redoubt recover --all`.\n" + roster.MoveAdvice

const refuseNoQuorum = roster.Refusal("etcd has no quorum: " + NoQuorumAdvice)

// write retries a repeatable change through an election or a silent member.
func (in *Installation) write(ctx context.Context, change func(context.Context) error) error {
	return timing.Retry(ctx, refusalTime, in.Progress, func(ctx context.Context) error {
		if _, quorum := in.view(ctx); !quorum {
			return etcdstate.ErrNoQuorum
		}
		ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
		defer cancel()
		return change(ctx)
	})
}

// CreateToken returns a join token.
func (in *Installation) CreateToken(ctx context.Context, ttl time.Duration) (t roster.Token, err error) {
	secrets, err := in.Dir.Secrets()
	if err != nil {
		return t, err
	}
	ca, err := secrets.Authorities.Peer.Parse()
	if err != nil {
		return t, err
	}
	err = in.write(ctx, func(ctx context.Context) (err error) {
		t, err = roster.CreateToken(ctx, in.etcd, ca.Certificate(), ttl)
		return err
	})
	if err == nil {
		in.audit(ctx, "join-token.create", "join-token/"+t.ID())
	}
	return t, err
}

func named(v roster.View, name string) (roster.Machine, error) {
	m, ok := v.ByName(name)
	if !ok {
		return m, fmt.Errorf("server %q: %w; `redoubt server ls` lists the servers", name, admin.ErrNotFound)
	}
	return m, nil
}

// exclusively calls do under the roster's lock, once check has accepted a survey. Reports lag by seconds after a
// failure or an election, so a refusal is final only if it lasts.
func (in *Installation) exclusively(ctx context.Context, purpose, name string, check, do func(roster.Survey, roster.Machine) error) error {
	var result error
	began := time.Now()
	refuse := func(err error) error {
		if time.Since(began) < refusalTime {
			return errors.New("waiting for the other voters")
		}
		return err
	}
	err := timing.Retry(ctx, readyTimeout, in.Progress, func(context.Context) error {
		if _, quorum := in.view(ctx); !quorum {
			return refuse(refuseNoQuorum)
		}
		unlock, err := roster.Lock(ctx, in.etcd, purpose+" of "+name)
		if errors.Is(err, rpctypes.ErrNoSpace) {
			return roster.Refusal("etcd is full: raise etcd-quota, and restart the service on one machine at a time")
		} else if err != nil {
			return err
		}
		defer unlock()
		s, quorum := in.Survey(ctx)
		if !quorum {
			return etcdstate.ErrNoQuorum
		}
		var m roster.Machine
		if m, result = named(s.View, name); result != nil {
			return nil
		}
		if err := check(s, m); err != nil {
			if slices.ContainsFunc(s.With(roster.Voter), func(v roster.Machine) bool { return s.Up(v) && !s.Healthy(v) }) {
				return refuse(err)
			}
			return err
		}
		result = do(s, m)
		return nil
	})
	return cmp.Or(err, result)
}

// Restart makes a server execute its installed program, and waits until it is ready. It is refused if it would break
// the quorum, or if the server would not start with its files.
func (in *Installation) Restart(ctx context.Context, name string) (status roster.Status, err error) {
	err = in.exclusively(ctx, "the restart", name, roster.Survey.CheckRestart, func(s roster.Survey, m roster.Machine) (err error) {
		status, err = in.restartLocked(ctx, s, m)
		return err
	})
	return status, err
}

// restartLocked is Restart for a caller that holds the roster's lock, and has checked the quorum.
func (in *Installation) restartLocked(ctx context.Context, s roster.Survey, m roster.Machine) (status roster.Status, err error) {
	if !s.Up(m) {
		return status, fmt.Errorf("server %s does not answer: run `systemctl restart redoubt-server` on that machine", m.Name)
	}

	err = in.requestRestart(ctx, m, s.Statuses[m.ID])
	if roster.IsRefusal(err) {
		return status, fmt.Errorf("server %s keeps running, because %w", m.Name, err)
	} else if err != nil {
		return status, err
	}

	status, err = in.await(ctx, m, s.Statuses[m.ID].Started)
	if err != nil {
		return status, fmt.Errorf("%w\nIts log says why: run `journalctl -u redoubt-server` on %s", err, m.Name)
	}
	return status, nil
}

// Renew replaces a server's certificates, and returns when the new ones expire.
func (in *Installation) Renew(ctx context.Context, name string) (time.Time, error) {
	v, _ := in.view(ctx)
	m, err := named(v, name)
	if err != nil {
		return time.Time{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	return peer.Renew.Call(ctx, in.peers, m, peer.None{})
}

// await waits until a server is ready, and is not the process that started at previous.
func (in *Installation) await(ctx context.Context, m roster.Machine, previous time.Time) (status roster.Status, err error) {
	err = timing.Retry(ctx, readyTimeout, in.Progress, func(ctx context.Context) error {
		s, _ := in.peers.Survey(ctx, roster.View{Machines: []roster.Machine{m}})
		switch status = s.Statuses[m.ID]; {
		case !s.Up(m):
			if state, _ := in.Dir.Load(); state.Removed {
				return roster.ErrRemoved
			}
			return fmt.Errorf("server %s does not answer yet", m.Name)
		case status.Started.Equal(previous):
			return fmt.Errorf("server %s is handing over", m.Name)
		case status.Problem != "":
			return fmt.Errorf("server %s: %s", m.Name, status.Problem)
		}
		return nil
	})
	return status, err
}

var errUnsettled = errors.New("etcd's members are changing")

// AwaitReady waits until the local server is ready, and briefly for the promotions that it makes possible.
func (in *Installation) AwaitReady(ctx context.Context) error {
	if _, err := in.await(ctx, in.State.Self, time.Time{}); err != nil {
		return err
	}
	_ = timing.Retry(ctx, settleTimeout, in.Progress, func(ctx context.Context) error { // the caller reports the redundancy
		if s, _ := in.Survey(ctx); roster.Plan(s) != (roster.Step{}) {
			return errUnsettled
		}
		return nil
	})
	return ctx.Err()
}

// awaitAll waits until all running servers are ready in the current view, and no membership change is due.
func (in *Installation) awaitAll(ctx context.Context) error {
	return timing.Retry(ctx, readyTimeout, in.Progress, func(ctx context.Context) error {
		s, quorum := in.Survey(ctx)
		if !quorum {
			return etcdstate.ErrNoQuorum
		}
		for _, m := range s.Machines {
			if status, up := s.Statuses[m.ID]; up && (status.Problem != "" || !status.View.Same(s.View)) {
				return fmt.Errorf("server %s: %s", m.Name, cmp.Or(status.Problem, "catching up"))
			}
		}
		if roster.Plan(s) != (roster.Step{}) {
			return errUnsettled
		}
		return nil
	})
}

// requestRestart announces the restart too, because a server that is being upgraded may be too old to do so.
func (in *Installation) requestRestart(ctx context.Context, m roster.Machine, status roster.Status) error {
	if status.Problem == "" {
		etcdstate.AnnounceTransition(ctx, in.etcd, m, roster.Restarting)
	}
	_, err := peer.Restart.Call(ctx, in.peers, m, peer.None{})
	if err != nil {
		etcdstate.WithdrawTransition(ctx, in.etcd, m)
	}
	return err
}
