package discovery

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// port is the answer at an address, which is IP:port.
func port(at string, v View) answer { return answer{View: v, from: announced(at), remote: at} }

func TestDetourCandidates(t *testing.T) {
	forwards := View{Cluster: shop, Forwards: true}
	a, b, c := port("a:1", forwards), port("b:1", forwards), port("c:1", forwards)
	all := []address{a.from, b.from, c.from}
	primary := port("a:2", View{Cluster: shop, Leads: 1, Nodes: []string{"a:2", "b:2"}})
	replica := port("b:2", View{Cluster: shop})
	for name, test := range map[string]struct {
		seeds   []address
		answers []answer
		present detour
		lostFor time.Duration
		want    string
	}{
		"other machines":                     {all, []answer{b, c}, detour{}, 0, "b:1 c:1"},
		"the present relay is kept":          {all, []answer{b, c}, detour{c, 1}, 0, "c:1 b:1"},
		"the primary's machine waits":        {all, []answer{a, b}, detour{}, 0, "b:1"},
		"until no move can be expected":      {all, []answer{a, b}, detour{}, moveWithin, "a:1 b:1"},
		"or no other machine is known":       {all[:1], []answer{a}, detour{}, 0, "a:1"},
		"the primary is reached":             {all, []answer{b, primary}, detour{}, 0, ""},
		"a reader port, or an older relay":   {all, []answer{port("b:1", View{Cluster: shop})}, detour{}, 0, ""},
		"another cluster has taken the port": {all, []answer{port("b:1", View{Cluster: Cluster{Name: "shop", ID: "2"}, Forwards: true})}, detour{}, 0, ""},
		"an address that is no seed":         {all[:2], []answer{c}, detour{}, 0, ""},
	} {
		k := knowledge{cluster: shop}.next(test.seeds, []answer{primary})
		k = k.next(test.seeds, []answer{replica})
		k = k.next(test.seeds, append(test.answers, replica))
		var got []string
		for _, relay := range test.present.candidates(k, test.seeds, test.lostFor) {
			got = append(got, relay.remote)
		}
		if strings.Join(got, " ") != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestDetourOpensAndCloses(t *testing.T) {
	relay := port("b:1", View{Cluster: shop, Forwards: true})
	cut := knowledge{relays: []answer{relay}}
	d := detour{}.afterTrial(relay).given(cut)
	if d.open() {
		t.Error("one success, as at the end of a failover, opens a detour")
	}
	d = d.afterTrial(relay).given(cut)
	if !d.open() {
		t.Error("two successes open no detour")
	}
	if d.given(knowledge{relays: cut.relays, primary: answer{View: View{Leads: 1}}}).open() {
		t.Error("the detour outlasts the cut")
	}
	if d.given(knowledge{}).open() {
		t.Error("the detour outlasts the watch that has identified its cluster")
	}
}

func TestOnlyANodeProvesADetour(t *testing.T) {
	for reply, want := range map[string]bool{
		"+PONG\r\n": true, "-NOAUTH Authentication required.\r\n": true, "-NOPERM User default has no permissions\r\n": true,
		"-ERR there is no node to reach at the moment; try again\r\n": false, "-ERR max number of clients reached\r\n": false,
		"-DENIED Redis is running in protected mode\r\n": false, "\r\n": false,
	} {
		if got := fromNode(reply); got != want {
			t.Errorf("%q: %v", reply, got)
		}
	}
}

func TestIsCutOff(t *testing.T) {
	for name, c := range map[string]struct {
		lostFor time.Duration
		silent  int
		detour  detour
		want    bool
	}{
		"a failover":         {moveWithin / 2, 1, detour{}, false},
		"an outage of etcd":  {time.Hour, 0, detour{}, false},
		"a detour":           {time.Second, 1, detour{trials: trialsToOpen}, true},
		"a cut, and no path": {moveWithin, 1, detour{}, true},
	} {
		if got := isCutOff(c.lostFor, c.silent, c.detour); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestHealthOfACutWithoutADetour(t *testing.T) {
	for _, shards := range []int{1, 2} {
		dead := &watch{address: announced("a:1"), problem: errors.New("i/o timeout")}
		f := &Finder{cfg: Config{Sharded: true}, watches: []*watch{dead}, since: map[int]time.Time{0: time.Now().Add(-moveWithin)}}
		f.known = layout{members: map[int][]address{0: {dead.address}}, shards: map[int]knowledge{0: {answering: 1}}}
		if shards == 2 {
			f.known.members[1], f.known.shards[1] = nil, knowledge{answering: 1, primary: answer{View: View{Leads: 1}}}
		}

		cut, why := f.CutOff()
		if cut != 1 || !strings.HasPrefix(why.Error(), "shard 0: cannot reach the primary") || !errors.Is(why, dead.problem) {
			t.Errorf("%d shards: %d are cut off: %v", shards, cut, why)
		}
		if err := f.Healthy(); (err == nil) != (shards == 2) {
			t.Errorf("%d shards: health is %v", shards, err)
		}
	}
}

func TestCutCountsFromTheLastAnswer(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		primary := port("a:1", View{Cluster: shop, Leads: 1, Nodes: []string{"a:1"}})
		w := &watch{address: primary.from}
		f := Start(Config{Sharded: true, Logger: slog.New(slog.DiscardHandler)}) // without seeds and a detour, it dials nothing
		defer f.Close()
		f.update(t.Context(), func() {
			f.cfg.Sharded = false
			f.seeds, f.watches = []*seed{{addresses: []address{primary.from}}}, []*watch{w}
			w.answer = &primary
		})

		heard := time.Now()
		time.Sleep(silence)
		f.update(t.Context(), func() { w.answer, w.heard, w.problem = nil, heard, errors.New("i/o timeout") })
		time.Sleep(moveWithin)

		if _, why := f.CutOff(); why == nil || !strings.HasPrefix(why.Error(), "cannot reach the primary for 15s") {
			t.Errorf("got %v", why)
		}
	})
}

func TestDetourVerifiesTheNameOfItsSeed(t *testing.T) {
	server := httptest.NewUnstartedServer(nil) // its certificate lists example.com and 127.0.0.1
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		seed, serverName string
		accepted         bool
	}{{"example.com", "", true}, {"other.test", "", false}, {"other.test", "example.com", true}} {
		d := Dialer{TLS: &tlsfiles.Client{CAFile: ca}, ServerName: c.serverName}
		nc, err := d.dialAsClient(t.Context(), answer{from: address{name: c.seed}, remote: server.Listener.Addr().String()})
		if err == nil {
			nc.Close()
		}
		if c.accepted && err != nil || !c.accepted && !errors.As(err, new(x509.HostnameError)) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
