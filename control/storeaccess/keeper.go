package storeaccess

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3control"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/redoubtdb/redoubt/control/fleet"
)

const (
	// passTimeout bounds one reading and writing, and so how old a written policy can be.
	passTimeout = 30 * time.Second
	// refreshEvery is how long a policy lasts that somebody else wrote, or that arrived late.
	refreshEvery = time.Minute
	retryAfter   = 5 * time.Second
)

// Keeper keeps an access point's policy. Every control plane runs one, elected or not: each
// writes what it has just read from etcd, and again when that has changed meanwhile, so the
// last word is current. One that cannot read etcd writes nothing.
type Keeper struct {
	point          Point
	fleet          *fleet.Fleet
	client         *s3control.Client
	log            *slog.Logger
	current, fill  prometheus.Gauge
	refresh, retry time.Duration
}

// NewKeeper makes a Keeper; nothing is done yet. metrics may be nil.
func NewKeeper(p Point, f *fleet.Fleet, cfg aws.Config, log *slog.Logger, metrics prometheus.Registerer) *Keeper {
	cfg.Region = p.region
	gauge := func(name, help string) prometheus.Gauge {
		return promauto.With(metrics).NewGauge(prometheus.GaugeOpts{Name: name, Help: help})
	}
	return &Keeper{
		point: p, fleet: f, client: s3control.NewFromConfig(cfg), log: log, refresh: refreshEvery, retry: retryAfter,
		current: gauge("redoubt_control_access_policy_current", "1 if the last update of the hosts' S3 access point policy succeeded."),
		fill:    gauge("redoubt_control_access_policy_fill_ratio", "Size of the access point policy as a fraction of the AWS limit."),
	}
}

// Run writes the policy now, when the placement changes and once a minute, until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	changed := make(chan struct{}, 1)
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { k.watch(ctx, changed) })
	wait := k.refresh // the watch tells of the first placement
	for {
		select {
		case <-changed:
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
		switch err := k.write(ctx); {
		case err == nil:
			wait = k.refresh
			k.current.Set(1)
		case ctx.Err() == nil:
			wait = k.retry
			k.current.Set(0)
			k.log.Error("cannot update the hosts' S3 access policy: newly placed nodes cannot start", "access_point", k.point.arn, "err", err)
		}
	}
}

// watch tells of changes that make another policy.
func (k *Keeper) watch(ctx context.Context, changed chan<- struct{}) {
	last := ""
	err := k.fleet.Watch(ctx, func(o fleet.Overview) {
		if policy := k.point.Policy(placement(o)); policy != last {
			last = policy
			select {
			case changed <- struct{}{}:
			default:
			}
		}
	})
	if ctx.Err() == nil {
		k.log.Error("cannot watch node placement: the hosts' S3 access policy is now updated only once a minute", "err", err)
	}
}

func (k *Keeper) write(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, passTimeout)
	defer cancel()
	o, err := k.fleet.Overview(ctx) // not the watch's, which says nothing when it is cut off
	if err != nil {
		return err
	}
	policy := k.point.Policy(placement(o))
	k.fill.Set(float64(len(policy)) / MaxPolicy)
	if len(policy) > MaxPolicy {
		return fmt.Errorf("the policy has %d bytes and the AWS limit is %d: use fewer and larger hosts, or move clusters to another deployment", len(policy), MaxPolicy)
	}
	_, err = k.client.PutAccessPointPolicy(ctx, &s3control.PutAccessPointPolicyInput{AccountId: &k.point.account, Name: &k.point.name, Policy: &policy})
	return err
}

// placement goes by assignments alone, which hosts do not write. A node that is to stop counts,
// as it seals until it has handed over, and so does a host whose agent is away.
func placement(o fleet.Overview) Placement {
	placed := Placement{}
	for host, nodes := range o.Assigned {
		for _, a := range nodes {
			placed[host] = append(placed[host], a.Cluster)
		}
	}
	return placed
}
