package switchover

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/region/writable"
)

// converses sends commands, a second apart, and checks the replies and whether the node then closes the connection.
func (s *site) converses(closes bool, replies string, commands ...string) {
	s.t.Helper()
	c, err := s.admin.Network.DialContext(s.ctx, "tcp", "127.0.0.1:7000")
	s.must(err)
	defer c.Close()
	for _, text := range commands {
		time.Sleep(time.Second)               // virtual time
		_, _ = io.WriteString(c, text+"\r\n") // the replies show what has arrived
	}
	s.must(c.SetReadDeadline(time.Now().Add(7 * time.Second))) // expires if the connection stays open
	got, err := io.ReadAll(c)
	if errors.Is(err, os.ErrDeadlineExceeded) == closes || !regexp.MustCompile("(?s)"+replies).Match(got) {
		s.t.Errorf("%q: got %q and %v, want %q, closed: %t", commands, got, err, replies, closes)
	}
}

func (s *site) healthCheckIs(want int) {
	s.t.Helper()
	check := &writable.Cached{Check: func(ctx context.Context) error { return writable.Cluster(ctx, s.admin.Etcd, clusterName) }}
	w := httptest.NewRecorder()
	if check.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/writable", nil)); w.Code != want {
		s.t.Errorf("the health check answers %d %s, want %d", w.Code, w.Body, want)
	}
}

func TestFormerPrimarySendsClientsAway(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		b.converses(false, "READONLY", "SET k v")
		b.converses(false, "v.*OK.*MASTERDOWN", "GET first", "CLIENT FRESH ON", "GET first")
		a.healthCheckIs(http.StatusOK)
		a.endLog()
		a.converses(false, "READONLY", "PING", "SET k v") // nothing is decided
		a.converses(false, "READONLY You can't read", "GET first")
		a.healthCheckIs(http.StatusServiceUnavailable)
		b.healthCheckIs(http.StatusServiceUnavailable)
		a.startDaemon()
		b.leads("switched")
		b.healthCheckIs(http.StatusOK)

		a.converses(true, "before.*READONLY.*after", "ECHO before\r\nSET k v\r\nECHO after")
		a.converses(true, "READONLY.*EXECABORT", "MULTI", "SET k v", "EXEC")
		a.converses(true, "can't write", "READONLY", `EVAL "return redis.call('del',KEYS[1])" 1 k`)
		a.converses(true, "can't write", `EVAL "#!lua\nreturn 1" 1 k`)
		const unfinished = "\r\n*1\r\n$4" // a pipeline without a pause
		a.converses(true, "READONLY.*PONG", "SET k v"+unfinished, "PING"+unfinished, "PING"+unfinished, "PING"+unfinished)
		a.converses(true, ":0", "PUBLISH news 1")
		a.converses(true, "READONLY", `EVAL "return redis.call('publish','news',1)" 0`)
		a.converses(true, "subscribe", "SUBSCRIBE news")
		a.converses(false, "subscribe", "READONLY", "SUBSCRIBE news")
		a.converses(true, "READONLY You can't read", "GET first")
		a.converses(true, "MASTERDOWN", "CLIENT FRESH ON", "GET first")
		a.converses(false, "v.*:7", "READONLY", "GET first", `EVAL "return 7" 0`)
		a.converses(false, "READONLY", "CONFIG SET standby-disconnect no", "PING", "SET k v")
		a.converses(true, "READONLY", "CONFIG SET standby-disconnect yes", "PING", "SET k v")

		t.Log("a restarted node knows that its region was the primary")
		a.nodes[0]()
		a.startNode(0)
		a.awaitKey("switched")
		a.converses(true, "READONLY You can't read", "GET first")

		a.do(a.Switchover)
		a.leads("back")
		a.converses(false, "OK.*v.*subscribe", "SET k v", "GET k", "PUBLISH news 1", "SUBSCRIBE news")
		a.stop()
		a.healthCheckIs(http.StatusServiceUnavailable)
	})
}
