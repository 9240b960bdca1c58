package etcdfence

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Space is how full etcd's database is, by the fullest of the members that answer.
//
// At its quota etcd stores nothing more until somebody has defragmented the members and taken the
// alarm back. A primary goes on then, as a lease can be kept, but its log cannot be trimmed and no
// other node can take over. So writes are refused before: see Left.
type Space struct {
	Size  int64 // of the file, which does not shrink by itself
	InUse int64 // of that, what holds data and history
	Quota int64 // 0: not known, as with an etcd before 3.6
	Full  bool  // the alarm is raised
}

// reserve is the part of the quota that is kept for all but the log's entries: trims, leases,
// other keys, and pages that etcd cannot use again at once.
func (s Space) reserve() int64 { return s.Quota / 8 }

// pageWaste is how many bytes an appended one may take in etcd's database at most, about.
const pageWaste = 2

// Left is how many bytes the log may still grow by, which was appended to by so many since.
func (s Space) Left(appended int64) int64 {
	switch {
	case s.Full:
		return 0
	case s.Quota <= 0:
		return math.MaxInt64
	}
	return max(0, (s.Quota-s.reserve()-s.InUse)/pageWaste-appended)
}

// Short reports whether less than half of what the log may have is left.
func (s Space) Short() bool {
	return s.Full || s.Quota > 0 && s.InUse > (s.Quota-s.reserve())/2
}

// Remedy is what to do about an etcd that is full, or short of space; "" for one that is not.
func (s Space) Remedy() string {
	switch {
	case s.Full:
		return "raise --quota-backend-bytes on the etcd members if the log needs it, then run `etcdctl defrag --cluster` and `etcdctl alarm disarm`"
	case s.Short():
		return "check that uploads to object storage succeed and what else is stored in etcd, or raise --quota-backend-bytes on the etcd members"
	}
	return ""
}

func (s Space) with(r *clientv3.StatusResponse) Space {
	s.Size, s.InUse = max(s.Size, r.DbSize), max(s.InUse, r.DbSizeInUse)
	if q := r.DbSizeQuota; q > 0 && (s.Quota == 0 || q < s.Quota) {
		s.Quota = q
	}
	for _, e := range r.Errors {
		s.Full = s.Full || strings.Contains(e, "NOSPACE")
	}
	return s
}

// statuses asks all members for their status, which each must answer soon.
func (c *conn) statuses(ctx context.Context) ([]*clientv3.StatusResponse, error) {
	cli, err := c.connect(ctx)
	if err != nil {
		return nil, err
	}
	if cli.Maintenance == nil { // a client that somebody has put together
		return nil, errors.New("read etcd's status: the client has no maintenance API")
	}
	endpoints := cli.Endpoints()
	if len(endpoints) == 0 {
		endpoints = []string{""} // in etcd's own process
	}
	ctx, cancel := context.WithTimeout(ctx, firstRead)
	defer cancel()
	answers, errs := make([]*clientv3.StatusResponse, len(endpoints)), make([]error, len(endpoints))
	var all sync.WaitGroup
	for i, e := range endpoints {
		all.Go(func() { answers[i], errs[i] = cli.Status(ctx, e) })
	}
	all.Wait()
	var got []*clientv3.StatusResponse
	for i, a := range answers {
		if errs[i] == nil {
			got = append(got, a)
		}
	}
	if len(got) == 0 {
		return nil, fmt.Errorf("read etcd's status: %w", errors.Join(errs...))
	}
	return got, nil
}

// Space asks etcd how full it is.
func (s *Shard) Space(ctx context.Context) (sp Space, err error) {
	all, err := s.statuses(ctx)
	for _, r := range all {
		sp = sp.with(r)
	}
	return sp, err
}

// probeSpace is Space over the open connections. It opens new ones only if no member answers on those.
func (s *Shard) probeSpace(ctx context.Context) (sp Space, err error) {
	answered := false
	for _, p := range s.probeMembers(ctx) {
		if p.status != nil {
			sp, answered = sp.with((*clientv3.StatusResponse)(p.status)), true
		}
	}
	if !answered {
		return s.Space(ctx)
	}
	return sp, nil
}

// spaceSeen is what a term knows of etcd's space.
type spaceSeen struct {
	Space
	appended int64 // by the term in all
	counted  int64 // of that, what is in Space for sure
	asked    int64 // of that, what had been appended when it was asked for
}

// Space is how full etcd was a moment ago, and how many bytes may still be appended.
func (t *Term) Space() (Space, int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.space.Space, t.space.Left(t.space.appended - t.space.counted)
}

const (
	// spaceEvery is how often a term looks at etcd's space, and spaceHurry while that is short.
	// etcd itself counts what it has stored once a second or so.
	spaceEvery = 5 * time.Second
	spaceHurry = time.Second
)

// watchSpace looks at etcd's space until the term is lost.
func (t *Term) watchSpace() {
	var told Space
	var refused sync.Once
	for first := true; t.ctx.Err() == nil; first = false {
		t.mu.Lock()
		now := t.space.appended
		t.mu.Unlock()
		sp, err := t.s.probeSpace(t.ctx)
		if err == nil {
			t.mu.Lock()
			t.space.Space, t.space.counted, t.space.asked = sp, t.space.asked, now
			t.mu.Unlock()
			t.tellSpace(told, sp, first)
			told = sp
		} else if errors.Is(err, rpctypes.ErrPermissionDenied) {
			refused.Do(func() {
				t.s.log.Warn("this etcd version reports its database size only to the root user, so writes cannot be refused before etcd reaches its quota: upgrade etcd")
			})
			t.mu.Lock()
			t.space.Space = Space{} // against what was known last, appends would add up until none fits
			t.mu.Unlock()
		} else if t.ctx.Err() == nil {
			t.s.log.Debug("cannot read etcd's database size", "err", err)
		}
		pause := t.s.tune.spaceEvery
		if told.Short() {
			pause = spaceHurry
		}
		_ = backoff.Sleep(t.ctx, pause)
	}
}

// tellSpace logs what has become of etcd's space.
func (t *Term) tellSpace(was, is Space, first bool) {
	args := []any{"in_use_bytes", is.InUse, "file_bytes", is.Size, "quota_bytes", is.Quota}
	switch {
	case is.Full && !was.Full:
		t.s.log.Error("etcd has reached its quota and rejects updates: writes are refused, and failover is not possible", append(args, "do", is.Remedy())...)
	case is.Short() && !was.Short():
		t.s.log.Warn("etcd's database has used more than half of the usable space; writes will be refused before it reaches its quota", append(args, "do", is.Remedy())...)
	case was.Short() && !is.Short():
		t.s.log.Warn("etcd's database has enough free space again", args...)
	case first && is.Quota > 0 && is.Quota < 4*t.s.o.HeadLimit:
		t.s.log.Warn("etcd's quota is less than four times the head limit: writes may be refused before the head is full", append(args, "head_limit_bytes", t.s.o.HeadLimit)...)
	}
}

// short reports whether etcd's history had better go soon.
func (t *Term) short() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.space.Short()
}
