package server

import (
	"io"
	"reflect"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/resume"
)

func sidecarOf(s *served) *handRelay {
	s.t.Helper()
	r := &handRelay{t: s.t}
	r.dial(s, nil)
	return r
}

func TestSidecarCannotDescribeItsClient(t *testing.T) {
	got, _ := distrust(channel.Passed{Epoch: 1, Client: "a", Local: "b", TLS: true, Reader: true}, engine.Peer{Addr: "c", Local: "d"}, true)
	if want := (channel.Passed{Epoch: 1, Client: "c", Local: "d"}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
}

func TestSidecarResumesWithATokenAndALogin(t *testing.T) {
	t.Parallel()
	s := leadLinks(t)
	admin := linkTo(s)
	admin.want(admin.ask("ACL SETUSER app on >pw +@all ~*;ACL SETUSER default resetpass >other"), "+OK +OK")
	r := sidecarOf(s)
	r.want(r.ask("AUTH app pw"), "+OK")
	r.want(r.lose("INCR n"), ":1")
	r.resumeAt(s)
	r.want(r.replies(), ":1")

	denied := func(what string, token []byte) {
		t.Helper()
		other := &handRelay{t: t, request: resume.Request{Token: token, At: r.request.At}}
		if other.dial(s, &other.request); other.end != resume.Denied {
			t.Errorf("%s: the resumption ends with %q", what, other.end)
		}
	}
	denied("no token", nil)
	denied("a changed token", []byte(strings.Replace(string(r.request.Token), `"proto":2`, `"proto":3`, 1)))
	denied("the token of a registered relay", admin.request.Token)
	denied("no login, so the node has kept nothing", sidecarOf(s).request.Token)
	admin.want(admin.ask("ACL SETUSER app off"), "+OK")
	denied("a disabled user", r.request.Token)
}

func TestSidecarIsLimitedBeforeItsLogin(t *testing.T) {
	t.Parallel()
	s := leadLinks(t)
	admin := linkTo(s)
	admin.want(admin.ask("ACL SETUSER default resetpass >pw"), "+OK")
	r := sidecarOf(s)
	r.want(r.ask("*11"), "closed: ended")

	admin.nc.Close()
	r.nc.Close()
	s.awaitTrue("the earlier clients' memory to be released", func() bool { return s.Memory() == 0 })
	nc, err := channel.DialAsSidecar(t.Context(), s.addr, nil)
	noError(t, err)
	defer nc.Close()
	_, err = nc.Write(make([]byte, channel.MaxSidecarState))
	noError(t, err)
	s.awaitTrue("an unfinished hello to count as client memory", func() bool { return s.Memory() > channel.MaxSidecarState/2 })

	r = sidecarOf(s)
	s.MoveOn()
	r.receive()
	r.nc.Write(channel.AppendRequests(nil, 0, make([]byte, 2*strangerAhead))) // the node may close the connection first
	r.nc.(*tlsConn).CloseWrite()
	if returned, _ := io.ReadAll(r.nc); len(returned) > strangerAhead {
		t.Errorf("the node has buffered %d bytes in a planned failover", len(returned))
	}
}

func TestSidecarsLeaveSharedLinksToOthers(t *testing.T) {
	for _, sidecar := range []bool{false, true} {
		s := serveRelayed(t, true, sidecar)
		half := s.settings.sharedLimit() / 2
		s.sharedLinks.Store(half)
		commandtest.Talk(t, s.port)
		if shared := s.sharedLinks.Load() > half; shared == sidecar {
			t.Errorf("sidecar: %v, shared: %v", sidecar, shared)
		}
	}
}
