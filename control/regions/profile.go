package regions

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/s3segments/rolling"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

const (
	// profileKey is the object in which a paired region describes itself, in its own bucket. It is overwritten (package rolling).
	profileKey = bucketkeys.MirrorProfile
	caPurpose  = "region's CA"

	profilePoll = 2 * time.Second
	// profileAge is how long the other region's profile is cached. An incomplete one is read more often at first.
	profileAge = time.Minute
)

// profile is what a region's control plane tells the other. Its JSON form is stored.
type profile struct {
	// Decrypts is always set. Without it, a region of 880de4ed would mirror password hashes in plain text.
	Decrypts bool `json:"decrypts"`
	// CA is the cluster's ca_certificate. If the cluster has a master key, it is encrypted under shard 0's data key, so
	// that access to the bucket is not enough to add a CA.
	CA []byte `json:"ca,omitempty"`
}

// peerCAKey has the other region's CA in etcd.
func peerCAKey(cluster string) string { return etcdkeys.Cluster(cluster) + etcdkeys.PeerCA }

func (s *Service) peerCA(ctx context.Context, cluster string) (string, error) {
	resp, err := s.Etcd.Get(ctx, peerCAKey(cluster))
	if err != nil || len(resp.Kvs) == 0 {
		return "", err
	}
	return string(resp.Kvs[0].Value), nil
}

// exchange publishes one cluster's profile, and reads that of the other region.
type exchange struct {
	service *Service
	own     *clusterlog.Cluster
	other   *s3segments.Store

	// The rest belongs to run.
	published   string
	peer        profile
	of          string    // the other region's ID, and the generation
	first, last time.Time // reads of its profile
}

// readPeer returns the other region's recent profile.
func (x *exchange) readPeer(ctx context.Context, record *pairing.Record) (profile, error) {
	if of := fmt.Sprint(record.Peer, "/", record.Generation); x.of != of {
		x.of, x.first, x.last = of, time.Now(), time.Time{}
	}
	age := profileAge
	if x.peer.CA == nil {
		age = min(age, time.Since(x.first)/10)
	}
	if time.Since(x.last) < age {
		return x.peer, nil
	}
	p, err := fetchProfile(ctx, x.other)
	if err != nil {
		return p, fmt.Errorf("read %s: %w", x.other.URL(profileKey), err)
	}
	x.peer, x.last = p, time.Now()
	return p, nil
}

// fetchProfile reads the other region's profile. A missing or damaged one is empty.
func fetchProfile(ctx context.Context, other *s3segments.Store) (p profile, _ error) {
	b, err := rolling.Read(ctx, other, profileKey)
	if errors.Is(err, s3segments.ErrNotFound) {
		return profile{}, nil
	}
	if err == nil && json.Unmarshal(b, &p) != nil {
		return profile{}, nil
	}
	return p, err
}

// run exchanges profiles until ctx ends.
func (x *exchange) run(ctx context.Context) {
	for failing := false; ctx.Err() == nil; _ = backoff.Sleep(ctx, profilePoll) {
		err := x.step(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			x.own.Logger.Warn("cannot exchange CA certificates with the other region", "err", err)
		}
		failing = err != nil
	}
}

func (x *exchange) step(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, profileAge)
	defer cancel()
	record, unchanged, err := pairstore.Published(ctx, x.own.Etcd, x.own.Name)
	if err != nil || record.Role() == pairing.RoleNone {
		return err
	}
	return errors.Join(x.publish(ctx, record), x.learn(ctx, record, unchanged))
}

// ring is nil for a cluster without encryption.
func (x *exchange) ring() *keyring.Ring {
	if x.own.Keys.MasterKey() == "" {
		return nil
	}
	return x.own.Keys.Shard(0)
}

// publish stores this region's profile if it has changed.
func (x *exchange) publish(ctx context.Context, record *pairing.Record) error {
	_, status, err := x.service.resource(ctx, x.own.Name)
	if err != nil {
		return err
	}
	p := profile{Decrypts: true, CA: []byte(status.CACertificate)}
	state := fmt.Sprint(record.Generation, " ", status.CACertificate)
	if state == x.published {
		return nil
	}
	if ring := x.ring(); ring != nil {
		if err := ring.Refresh(ctx); err != nil { // so Decrypts is not claimed with the wrong key
			return err
		}
	}
	if ring := x.ring(); ring != nil && len(p.CA) > 0 {
		if p.CA, err = ring.Encrypt(caPurpose, p.CA); err != nil {
			return err
		}
	}
	b, err := json.Marshal(p)
	if err == nil {
		err = rolling.NewWriter(x.own.Store, profileKey, rolling.Options{}).Write(ctx, b)
	}
	if err == nil {
		x.published = state
	}
	return err
}

// learn copies the other region's CA to etcd, where it outlives that region.
func (x *exchange) learn(ctx context.Context, record *pairing.Record, unchanged clientv3.Cmp) error {
	p, err := x.readPeer(ctx, record)
	if err != nil || p.CA == nil {
		return err
	}
	if ring := x.ring(); ring != nil {
		if p.CA, err = ring.Decrypt(ctx, caPurpose, p.CA); err != nil {
			return err
		}
	}
	if _, err := pki.ParseCertificates(p.CA); err != nil {
		return fmt.Errorf("%s: %w", x.other.URL(profileKey), err)
	}
	if was, err := x.service.peerCA(ctx, x.own.Name); err != nil || was == string(p.CA) {
		return err
	}
	_, err = x.own.Etcd.Txn(ctx).If(unchanged).Then(clientv3.OpPut(peerCAKey(x.own.Name), string(p.CA))).Commit()
	return err
}
