package mover

import (
	"context"
	"log/slog"
	"sync/atomic"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/rolemove"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/vitals"
)

// Config is what a Mover needs.
type Config struct {
	Dir        home.Dir
	Self       roster.Machine
	Etcd       *clientv3.Client
	Peers      peer.Client
	Meter      *vitals.Meter
	Events     Events
	State      func() home.State
	Status     func() *roster.Status
	ReadBucket func(context.Context) error
	Log        *slog.Logger
}

// Mover is one machine's part in automatic moves. It is safe for concurrent use.
type Mover struct {
	Config
	History History

	complaints chan []rolemove.Shard  // for ReviewSuspects
	withdrawn  atomic.Pointer[string] // see bucketRoute
	lostBucket atomic.Bool            // see selfCheck
	links      links
}

// New returns a Mover that does nothing until its loops are started.
func New(cfg Config) *Mover {
	return &Mover{Config: cfg, complaints: make(chan []rolemove.Shard, maxComplaints)}
}

// Handle adds the routes by which other machines get this one's evidence.
func (mv *Mover) Handle(server *peer.Server) {
	peer.Fitness.Handle(server, func(context.Context, peer.None) (rolemove.Report, error) { return mv.Fitness(), nil })
	peer.Suspect.Handle(server, mv.hearComplaint)
	peer.Reach.Handle(server, answerReach)
	peer.Trial.Handle(server, mv.answerTrial)
	peer.Glance.Handle(server, answerGlance)
	peer.Forward.Handle(server, mv.answerForward)
}

// WatchBucketRoute gives up this machine's roles while it alone is cut off from the bucket, until ctx ends.
func (mv *Mover) WatchBucketRoute(ctx context.Context) { mv.bucketRoute().watch(ctx) }
