package reconcile

import (
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
)

// renew gives one member new certificates, which needs no restart. It waits for members that are not ready, so that
// a bad certificate reaches only one node. A host that is down says nothing about certificates, and is not awaited.
func (s *shardDecider) renew() {
	if slices.ContainsFunc(s.run, func(m *member) bool { return m.alive() && !s.ready(m) }) {
		return
	}
	for _, m := range s.run {
		if m.alive() && s.reissue(m) {
			return
		}
	}
}

// renewOverdue ends the wait for a failing node or a rolling change. Either can last longer than a certificate,
// whose expiry would also take down the nodes that still work.
func (s *shardDecider) renewOverdue() {
	if slices.ContainsFunc(s.actions, func(action Action) bool { a, ok := action.(Assign); return ok && a.Shard == s.i }) {
		return // the members do not show that assignment yet, and a renewal would overwrite it
	}
	for _, m := range s.run {
		if m.alive() && (overdue(m.TLS, s.in.Now) || overdue(m.Etcd, s.in.Now)) && s.reissue(m) {
			return
		}
	}
}

// overdue reports whether a tenth of the time for a certificate's renewal has passed, which is 3 of 30 days.
func overdue(t *fleet.TLS, now time.Time) bool {
	if t == nil {
		return false
	}
	certs, err := pki.ParseCertificates([]byte(t.Certificate))
	if err != nil {
		return true
	}
	due := pki.Renewal(certs[0])
	return now.After(due.Add(certs[0].NotAfter.Sub(due) / 10))
}
