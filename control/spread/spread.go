// Package spread runs the leader's snapshots on the machines of all control planes.
//
// The leader runs a task itself if it is idle and has the memory and disk. Otherwise it offers the task in etcd, one at
// a time and in order, and another control plane of the same version claims it. If none does, the leader takes it once
// it has room. It also tries a task for which no machine has room, because a task's needs are an estimate.
//
// # Keys, below /redoubt-control/
//
//	tasks/<id>   the task, and later its result; on the lease of the leader's election key
//	claims/<id>  present while a helper runs the task, with its progress; on that helper's lease
//	last-task    rewritten with each offer, so that a delayed request cannot repeat one
//
// A helper works under the task's key as its fence. That ends with the leader's term, or when the leader gives the helper up.
package spread

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"log/slog"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
)

const (
	tasksPrefix  = etcdkeys.ControlTasks
	claimsPrefix = etcdkeys.ControlClaims
	lastKey      = etcdkeys.ControlLastTask

	// slots is how many tasks a machine runs at a time.
	slots          = 2
	requestTimeout = 2 * time.Second
)

// Room is memory and temporary disk space, in bytes.
type Room struct {
	Memory int64 `json:"memory"`
	Disk   int64 `json:"disk"`
}

// Task is a command of this program.
type Task struct {
	Cluster string   `json:"cluster"`
	Part    string   `json:"-"` // tells apart a cluster's concurrent tasks
	Args    []string `json:"args"`
	Keys    []string `json:"keys,omitempty"` // the names of the cluster's master keys
	Needs   Room     `json:"needs"`
	// Progress is told how far the task is, wherever it runs. It may be nil.
	Progress func(text string) `json:"-"`
}

// subject is equal for a task and its retry.
func (t Task) subject() string { return t.Cluster + "/" + t.Part }

// site is where a task has run.
type site int

const (
	onLeader site = iota
	onHelper
)

// record is the value of a task's key.
type record struct {
	Task
	Version string `json:"version"`
	Leader  string `json:"leader"`           // its Pool's instance
	Helper  string `json:"helper,omitempty"` // its Config.ID
	Claimed bool   `json:"claimed,omitempty"`
	Done    bool   `json:"done,omitempty"`
	Output  string `json:"output,omitempty"`
	Error   string `json:"error,omitempty"`
}

func (r record) String() string {
	b, _ := json.Marshal(r) // its types cannot fail
	return string(b)
}

// Config describes a control plane. All fields are required.
type Config struct {
	ID      string // for messages
	Version string // equal for programs that write the same files
	Etcd    *clientv3.Client
	Logger  *slog.Logger
	Free    func() Room
	// Execute runs a task on this machine, and returns its output.
	Execute func(context.Context, reconcile.Fence, Task) ([]byte, error)
}

// Pool is one control plane's part. It is safe for concurrent use.
type Pool struct {
	// Clock may be set before Help, which claims no task unless it is believed: the snapshot would be misdated.
	Clock *wallclock.Clock
	// Fit may be replaced before Help, which claims no task while it is false, and gives up those that it runs.
	Fit func() bool

	cfg      Config
	instance string
	turn     chan struct{} // capacity 1; held by the task that looks for a machine
	failedOn sync.Map      // of site, by the subjects whose last task has failed

	mu        sync.Mutex
	running   int       // on this machine
	reserved  Room      // by those
	elsewhere int       // the leader's tasks that helpers run
	failed    time.Time // when a task last failed for another control plane
}

// New sends no request.
func New(cfg Config) *Pool {
	return &Pool{Fit: func() bool { return true }, cfg: cfg, instance: rand.Text(), turn: make(chan struct{}, 1)}
}

// load is what decides whether a machine takes a task.
type load struct {
	running, elsewhere int
	spare              Room
	resting            bool
}

func (l load) fits(needs Room) bool {
	return l.running < slots && needs.Memory <= l.spare.Memory && needs.Disk <= l.spare.Disk
}

func (l load) helperTakes(needs Room) bool { return !l.resting && l.fits(needs) }

// leaderTakes decides for a task that the helpers have declined, or not yet.
func (l load) leaderTakes(needs Room, declined bool) bool {
	if !declined {
		return l.running == 0 && l.fits(needs)
	}
	return l.fits(needs) || l.running+l.elsewhere == 0
}

// reserve takes a slot if takes agrees. A running task counts with all its needs, because it may still grow.
func (p *Pool) reserve(needs Room, takes func(load) bool) bool {
	free := p.cfg.Free()
	p.mu.Lock()
	defer p.mu.Unlock()
	spare := Room{free.Memory - p.reserved.Memory, free.Disk - p.reserved.Disk}
	if !takes(load{p.running, p.elsewhere, spare, time.Since(p.failed) < restFor}) {
		return false
	}
	p.running++
	p.reserved = Room{p.reserved.Memory + needs.Memory, p.reserved.Disk + needs.Disk}
	return true
}

func (p *Pool) release(needs Room) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running--
	p.reserved = Room{p.reserved.Memory - needs.Memory, p.reserved.Disk - needs.Disk}
}

// txn makes one attempt.
func (p *Pool) txn(ctx context.Context, conditions []clientv3.Cmp, ops ...clientv3.Op) (*clientv3.TxnResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return p.cfg.Etcd.Txn(ctx).If(conditions...).Then(ops...).Commit()
}

func unchanged(key string, modRevision int64) clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(key), "=", modRevision)
}
