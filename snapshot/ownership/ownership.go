// Package ownership settles which etcd the objects of a shard belong to, so that
// two clusters of one name, in two etcds, do not write into one folder.
//
// A shard has an id, made once and written to its etcd first (the owner key, see
// package etcdfence), then to object storage, as the next generation of the
// folder's owners (see package s3segments). The highest generation owns the
// folder. A node compares before it loads, a primary while it leads and before it
// trims, a command before it publishes or deletes.
//
// Nodes also compare every 30 s, which reveals an S3 outage too. The nodes of an idle shard take turns at
// that, and one that is out of contact with etcd takes every turn. A failover does not wait for the
// comparison.
package ownership

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/s3segments"
)

// Shard is a shard in its etcd and in object storage.
type Shard struct {
	Etcd    *etcdfence.Shard
	Objects *s3segments.Shard
	// By names who asks, for the people who read the owner's object.
	By string
}

// Claim makes sure that the folder belongs to this etcd. One that belongs to
// nobody is made its own: a cluster that was begun before there were owners gets
// one here. Errors: s3segments.ErrNotOwner.
func (s Shard) Claim(ctx context.Context) (s3segments.Owner, error) {
	return s.settle(ctx, false)
}

// TakeOver makes the folder this etcd's own, whomever it belongs to now. A cluster
// that still works with it stops, and deletes nothing from its etcd any more once
// this returns. Errors: s3segments.ErrNotOwner when another etcd does the same at
// the same time.
func (s Shard) TakeOver(ctx context.Context) (s3segments.Owner, error) {
	return s.settle(ctx, true)
}

// Renew is TakeOver for an etcd that was made from a copy of another one, with the id that
// it had: the other one may still be working somewhere, or come back, and stops since
// this one has a new id from now on.
func (s Shard) Renew(ctx context.Context) (s3segments.Owner, error) {
	v, claim, err := s.look(ctx)
	if err != nil {
		return s3segments.Owner{}, err
	}
	generation := uint64(1)
	if v.newest != nil {
		generation = v.newest.Generation + 1
	}
	if _, err := s.Etcd.SetClaim(ctx, claim, string(s.next(nil, generation).Encode())); err != nil {
		return s3segments.Owner{}, err
	}
	return s.TakeOver(ctx)
}

func (s Shard) settle(ctx context.Context, takeOver bool) (s3segments.Owner, error) {
	var none s3segments.Owner
	var over uint64 // the newest generation that may be replaced
	for first := true; ; first = false {
		v, claim, err := s.look(ctx)
		if err != nil {
			return none, err
		}
		if first && takeOver && v.newest != nil {
			over = v.newest.Generation
		}
		switch step, generation := decide(v, over); step {
		case settled:
			return *v.newest, nil
		case refuse:
			return none, s.Objects.NotOwner(*v.newest)
		case publish:
			err := s.Objects.PutOwner(ctx, *v.mine)
			if err == nil {
				return *v.mine, nil
			}
			if !errors.Is(err, s3segments.ErrExists) {
				return none, fmt.Errorf("claim the shard's objects: %w", err)
			}
		case write:
			if _, err := s.Etcd.SetClaim(ctx, claim, string(s.next(v.mine, generation).Encode())); err != nil {
				return none, err
			}
		}
	}
}

// next is the shard's owner of a generation, under the id that it has.
func (s Shard) next(mine *s3segments.Owner, generation uint64) s3segments.Owner {
	id := rand.Text()
	if mine != nil {
		id = mine.ID
	}
	o := s.Objects.NewOwner(id, generation)
	o.Etcd, o.By = s.Etcd.Endpoints(), s.By
	if name := s.Etcd.Etcd(); name != etcdset.Main {
		o.EtcdName = name
	}
	if host, err := os.Hostname(); err == nil {
		o.By += " on " + host
	}
	return o
}

// Check makes sure that the folder belongs to nobody else, and changes nothing.
// Errors: s3segments.ErrNotOwner.
func (s Shard) Check(ctx context.Context) error {
	v, _, err := s.look(ctx)
	if err != nil {
		return err
	}
	if !v.foreign() {
		return nil
	}
	return s.Objects.NotOwner(*v.newest)
}

// look reads what etcd and object storage say.
func (s Shard) look(ctx context.Context) (view, etcdfence.Claim, error) { return confirm(ctx, s.read) }

// confirm repeats a reading that shows another owner, until etcd's claim has stayed the same. Between the request to
// etcd and that to the bucket, another node of this etcd may have claimed the folder in both.
func confirm(ctx context.Context, read func(context.Context) (view, etcdfence.Claim, error)) (view, etcdfence.Claim, error) {
	v, claim, err := read(ctx)
	for err == nil && v.foreign() {
		before := claim.Value
		if v, claim, err = read(ctx); claim.Value == before {
			break
		}
	}
	return v, claim, err
}

func (s Shard) read(ctx context.Context) (v view, claim etcdfence.Claim, err error) {
	if claim, err = s.Etcd.Claim(ctx); err != nil {
		return v, claim, err
	}
	if claim.Value != "" {
		if v.mine, err = s3segments.DecodeOwner([]byte(claim.Value)); err != nil {
			return v, claim, fmt.Errorf("the owner key in etcd: %w", err)
		}
	}
	if v.newest, err = s.Objects.Owner(ctx); err != nil {
		return v, claim, fmt.Errorf("look up the owner of the shard's objects: %w", err)
	}
	return v, claim, nil
}

// view is all that it is decided on.
type view struct {
	mine   *s3segments.Owner // what etcd has claimed, nil for nothing
	newest *s3segments.Owner // whom the folder belongs to, nil for nobody
}

func (v view) foreign() bool { return v.newest != nil && (v.mine == nil || v.mine.ID != v.newest.ID) }

// step is what to do next.
type step int

const (
	settled step = iota // the folder is ours
	refuse              // it is another's
	publish             // what etcd claims has to get into object storage
	write               // etcd has to claim a generation first
)

// decide chooses the next step of one who may replace owners up to and with the
// generation over, 0 for none.
func decide(v view, over uint64) (step, uint64) {
	switch {
	case v.mine == nil && v.newest == nil:
		return write, 1
	case v.newest == nil:
		return publish, 0
	case v.mine != nil && v.mine.ID == v.newest.ID:
		return settled, 0
	case v.newest.Generation > over:
		return refuse, 0
	case v.mine != nil && v.mine.Generation == v.newest.Generation+1:
		return publish, 0 // an earlier try got this far
	}
	return write, v.newest.Generation + 1
}
