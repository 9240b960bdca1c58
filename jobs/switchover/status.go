package switchover

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
)

// Status describes a region and what it knows of the other one.
type Status struct {
	Role       pairing.Role  `json:"role"`
	Phase      pairing.Phase `json:"phase,omitempty"`
	Generation uint64        `json:"generation"`
	Region     string        `json:"region,omitempty"`
	Peer       string        `json:"peer,omitempty"`
	PeerStore  string        `json:"peer_store,omitempty"`
	Since      time.Time     `json:"since,omitzero"`
	PeerPhase  pairing.Phase `json:"peer_phase,omitempty"` // empty: unknown
	PeerError  string        `json:"peer_error,omitempty"`
	// Settled says that the region has nothing to do. Otherwise Waiting says what it is doing.
	Settled bool   `json:"settled"`
	Waiting string `json:"waiting,omitempty"`
	// Cancelled says why the last switchover was cancelled, until the next request.
	Cancelled string        `json:"cancelled,omitempty"`
	Shards    []ShardStatus `json:"shards"`
	// Findings are from the last reports of both regions.
	Findings fitness.Findings `json:"findings,omitempty"`
}

// ShardStatus is a shard's mode and its last sealed entry.
type ShardStatus struct {
	Shard int    `json:"shard"`
	Mode  string `json:"mode"`
	Seq   uint64 `json:"seq"`
}

// Status reads the region's state. It does not fail if the other region is unavailable.
func (r *Region) Status(ctx context.Context) (*Status, error) {
	peer, peerErr := r.readPeer(ctx)
	s, err := r.statusWith(ctx, peer)
	switch {
	case err != nil || r.other == nil:
	case peerErr != nil:
		s.PeerError = peerErr.Error()
	case s.Role != pairing.RoleNone && s.PeerPhase == "":
		s.PeerError = r.notThePeer().Error()
	}
	return s, err
}

func (r *Region) notThePeer() error {
	return pairing.Refuse("%s does not belong to the region that this one is paired with", r.cfg.Other.URL(""))
}

func (r *Region) statusWith(ctx context.Context, peer *pairing.Record) (*Status, error) {
	o, err := r.current(ctx, peer)
	if err != nil {
		return nil, err
	}
	s := &Status{Role: o.Own.Role(), Waiting: activity(pairing.Next(o.View))}
	s.Settled = s.Waiting == ""
	if own := o.Own; own != nil {
		s.Phase, s.Generation, s.Since, s.Cancelled = own.Phase, own.Generation, own.Time, own.Cancelled
		s.Region, s.Peer, s.PeerStore = own.Region, own.Peer, own.PeerStore
	}
	if o.Own.PairedWith(peer) {
		s.PeerPhase = peer.Phase
		if s.Role == pairing.RoleStandby && peer.In(pairing.Primary) && peer.Generation == s.Generation {
			s.Cancelled = peer.Cancelled
		}
	}
	for _, shard := range o.Shards {
		s.Shards = append(s.Shards, ShardStatus{shard.Shard, shard.Mode.String(), shard.Seq})
	}
	if s.Findings, err = pairstore.Findings(ctx, r.cfg.Cluster.Etcd, r.cfg.Cluster.Name); err != nil {
		return nil, err
	}
	return s, nil
}

// current observes the region under its newest record.
func (r *Region) current(ctx context.Context, peer *pairing.Record) (*observation, error) {
	if _, err := r.refresh(ctx); err != nil {
		return nil, err
	}
	return observe(ctx, r.cfg.Cluster, peer)
}

func activity(p pairing.Plan) string {
	switch {
	case len(p.Steps) > 0:
		return string(p.Steps[0].Op)
	case p.Waiting != "":
		return "waiting for " + p.Waiting
	}
	return ""
}
