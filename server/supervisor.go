package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"reflect"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/agent"
	"github.com/redoubtdb/redoubt/control/health/probe"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdwatch"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/server/checkup"
	"github.com/redoubtdb/redoubt/server/clockvote"
	"github.com/redoubtdb/redoubt/server/coordinator"
	"github.com/redoubtdb/redoubt/server/etcdstate"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/mover"
	"github.com/redoubtdb/redoubt/server/notify"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/process"
	"github.com/redoubtdb/redoubt/server/revisions"
	"github.com/redoubtdb/redoubt/server/rollout"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
	"github.com/redoubtdb/redoubt/server/vitals"
)

const noBucketAdvice = "cannot read the bucket (the service takes credentials from /etc/redoubt/env, and any proxy too)"

var (
	// ErrRestart is returned by Run for `redoubt server restart`. The caller executes the installed program.
	ErrRestart = errors.New("restart requested")

	errStarting = errors.New("starting")
)

// Config is what Run needs.
type Config struct {
	Dir                 home.Dir
	Program             string   // the file of this program
	Args                []string // its command line, which a restart repeats
	StopNodes           bool     // when Run ends, unless for a restart
	LogLevel, LogFormat string
	Output              io.Writer // for the children's logs; safe for concurrent use
	Logger              *slog.Logger
	Report              func(problem error) // is told whether the machine is ready, after each check
	ReportHealth        func(wire.Health)   // is told the health of the installation, every few seconds
	ProbeMetrics        *probe.Metrics
	Audit               *audit.Log
	MirrorStore         func(name string) (s3segments.Config, error) // as the control plane knows it
	PeerStores          []string                                     // those in the control plane's file, as NAME=LOCATION
	TryOptions          func(context.Context, home.State, peer.OptionsTrial) error
	Own                 OwnSettings
	OwnEnv              []string // the environment before setup.Run added the saved credentials
}

// supervisor keeps one machine in the state that the roster asks for.
type supervisor struct {
	cfg     Config
	dir     home.Dir
	self    roster.Machine
	log     *slog.Logger
	etcd    *clientv3.Client
	local   member.Local
	peers   peer.Client
	bucket  founding.Bucket
	hints   *founding.HintCache
	clock   *member.Clock
	engines rollout.Engines
	started time.Time
	exit    context.CancelCauseFunc

	// The parts that watch and decide. See assemble.
	witnesses   clockvote.Witnesses
	writer      revisions.Writer
	follower    *revisions.Follower
	preflight   revisions.Preflight
	monitor     checkup.Monitor
	notifier    notify.Notifier
	mover       *mover.Mover
	coordinator coordinator.Coordinator
	upgrader    *rollout.Upgrader

	status atomic.Pointer[roster.Status]
	saved  atomic.Pointer[home.State]
	newer  atomic.Pointer[roster.View] // a later generation, seen while this one still has a quorum

	checked  atomic.Pointer[etcdstate.LastCheck]
	vetted   atomic.Bool // see vet
	meter    vitals.Meter
	revision revisionState

	mu       sync.Mutex // held during a check; guards what follows, and saving the state
	secrets  home.Secrets
	member   *process.Child
	services services
	expiry   time.Time         // of the certificates
	renewed  time.Time         // when they were last checked
	verdict  wallclock.Verdict // on the clock at that time
	left     bool
	stopped  bool
}

// Run supervises a machine that is set up, until ctx ends. The caller holds the directory's lock. It returns
// ErrRestart for a restart, and roster.ErrRemoved once the machine has been removed.
func Run(ctx context.Context, cfg Config) (err error) {
	state, err := cfg.Dir.Load()
	if err != nil {
		return err
	}
	s := &supervisor{cfg: cfg, dir: cfg.Dir, self: state.Self, log: cfg.Logger, started: time.Now().UTC(), peers: peer.NewClient(cfg.Dir)}
	defer s.peers.Close()
	s.saved.Store(&state)
	s.dir.ReserveSpace(state.Settings)
	if s.secrets, err = s.dir.Secrets(); err != nil {
		return err
	}
	if err := s.startRevision(); err != nil {
		return err
	}
	if s.engines, err = rollout.InstallEngine(s.dir, cfg.Program, buildinfo.Version()); err != nil {
		return err
	}
	if s.bucket, err = founding.Open(ctx, s.dir.StoreConfig(state.Shared)); err != nil {
		return err
	}
	defer s.bucket.Close()
	s.witnesses = clockvote.Witnesses{
		Clock: wallclock.New(nil, clockvote.StepPatience), State: s.state, Peers: s.peers, BucketClock: &s.meter.BucketClock,
		Bucket: clockvote.BucketWitness{Bucket: s.bucket, Dir: s.dir, Shared: state.Shared},
	}
	if s.clock, err = member.OpenClock(s.dir); err != nil {
		return err
	}
	s.hints = &founding.HintCache{Bucket: s.bucket, Clock: s.clock}
	if s.etcd, err = member.Dial(s.dir, state.View.Endpoints()...); err != nil {
		return err
	}
	defer s.etcd.Close()
	if s.local.Client, err = member.Dial(s.dir, s.self.ClientURL()); err != nil {
		return err
	}
	defer s.local.Close()
	child := func(name string) *process.Child {
		return &process.Child{Name: name, Program: s.engines.Own(), Dir: s.dir, Output: cfg.Output, Log: s.log}
	}
	s.member, s.services = child(process.Etcd), services{cfg: cfg, etcd: s.etcd, agent: child("agent"), control: child(process.Control)}
	s.assemble()
	return s.run(ctx)
}

func (s *supervisor) run(ctx context.Context) error {
	ctx, s.exit = context.WithCancelCause(ctx)
	defer s.exit(nil)
	defer s.member.Stop()
	if err := s.renewAtStart(ctx); err != nil {
		return err
	}
	s.publish(roster.Status{}, errStarting)
	stopListening, err := s.listen()
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		return fmt.Errorf("%w. %s", err, roster.MoveAdvice)
	} else if err != nil {
		return err
	}
	defer stopListening()

	var background sync.WaitGroup
	s.startLoops(ctx, &background)
	s.services.tokens = etcdwatch.NewFlag(ctx, s.etcd, etcdkeys.ControlTokens)
	defer s.services.tokens.Close()
	s.checkLoop(ctx)

	// The loops end first, so that none moves a role while the shutdown hands it over.
	background.Wait()
	return s.shutDown(context.WithoutCancel(ctx), context.Cause(ctx))
}

func (s *supervisor) state() home.State { return *s.saved.Load() }

// update changes the state, on disk first.
func (s *supervisor) update(change func(*home.State)) error {
	next := s.state()
	if change(&next); reflect.DeepEqual(next, s.state()) {
		return nil
	}
	if err := s.dir.Save(next); err != nil {
		return err
	}
	s.saved.Store(&next)
	return nil
}

func (s *supervisor) publish(status roster.Status, problem error) {
	status.Version, status.Started, status.Certificates, status.View, status.Left = buildinfo.Version(), s.started, s.expiry, s.state().View, s.left
	if status.Problem = ""; problem != nil {
		status.Problem = problem.Error()
	}
	status.Rollout, status.Settings = s.upgrader.Waiting(), s.describeRevision()
	s.meter.NoteStatus(status, time.Now())
	if was := s.status.Swap(&status); was == nil || causeOf(was.Problem) != causeOf(status.Problem) {
		s.log.Info("server status", "server", s.self.Name, "status", cmp.Or(status.Problem, "ready"))
	}
	s.cfg.Report(problem)
}

// renewAtStart waits for a vote on the clock only if the certificates look invalid.
func (s *supervisor) renewAtStart(ctx context.Context) error {
	if err := s.renew(false); err != nil {
		return err
	}
	if left := time.Until(s.expiry); left <= 0 || left > pki.Life {
		s.witnesses.Vote(ctx)
	}
	return s.renew(false)
}

// renew renews the certificates that are due, or all.
func (s *supervisor) renew(all bool) error {
	now := time.Now().Round(0) // the wall clock, so that a suspension counts
	verdict := s.witnesses.Clock.Verdict()
	if !all && verdict == s.verdict && now.Sub(s.renewed).Abs() < time.Minute {
		return nil
	}
	expiry, err := s.dir.Renew(s.state(), s.secrets.Authorities, s.witnesses.Clock, all)
	if err != nil {
		return fmt.Errorf("cannot renew certificates: %w", err)
	}
	s.expiry, s.renewed, s.verdict = expiry, now, verdict
	return nil
}

// check brings the machine one step closer to the roster. It returns why the machine is not ready.
func (s *supervisor) check(ctx context.Context, status *roster.Status) error {
	// A problem with a file is reported, but stops no process: the other machines may need this one's vote.
	files := cmp.Or(s.renew(false), home.PlaceKey(s.state().Shared.Key, s.secrets.MasterKey), s.revision.credentials.Update(s.secrets))
	// A member that ran on an old copy of its data could vote twice in a term, so nothing starts before this check.
	if !s.vetted.Load() {
		if err := s.vet(ctx); err != nil {
			return cmp.Or(files, err)
		}
	}

	current, noView := s.refresh(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	status.Quorum = current != nil
	etcd := cmp.Or(s.tendMember(current, status), noView)
	// Without a quorum, the services stay as they are. A recovery may need the memory of the nodes.
	if current == nil {
		return cmp.Or(files, etcd)
	}
	etcd = cmp.Or(etcd, s.checkMember(ctx, *current, status))

	if self, _ := current.ByID(s.self.ID); self.Removing {
		return cmp.Or(s.leave(ctx), errors.New("being removed"))
	}
	// cmp.Or evaluates all its arguments, so each step runs, and the first problem is the one that is reported.
	return cmp.Or(files, etcd, s.finishMove(), s.replaceRelay(), s.services.tend(ctx, s.state()), s.checkStore(ctx), s.dir.MarkOriginal())
}

// replaceRelay stops a relay that belongs to an earlier version or etcd. The agent starts a new one.
func (s *supervisor) replaceRelay() error {
	want := fmt.Sprint(buildinfo.Version(), " ", s.state().View.Generation)
	if s.state().Relay == want {
		return nil
	}
	s.services.stop()
	if err := agent.StopRelay(s.dir.Path(home.Agent), process.StopTimeout); err != nil {
		return err
	}
	return s.update(func(next *home.State) { next.Relay = want })
}

func (s *supervisor) checkStore(ctx context.Context) error {
	if s.state().StoreChecked {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
	defer cancel()
	if _, err := s.bucket.Latest(ctx); err != nil {
		return fmt.Errorf("%s: %w", noBucketAdvice, err)
	}
	return s.update(func(next *home.State) { next.StoreChecked = true })
}

func (s *supervisor) readBucket(ctx context.Context) error {
	return s.bucket.Probe(ctx, s.state().View.Generation)
}
