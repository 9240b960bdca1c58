package server

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/servertest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestOnlyListedServersAreAnswered(t *testing.T) {
	dir, state, cas := servertest.NewHome(t, time.Now())
	s := &supervisor{dir: dir, self: state.Self, secrets: home.Secrets{Authorities: cas}, log: servertest.Quiet}
	s.saved.Store(&state)
	s.status.Store(&roster.Status{})
	var err error
	s.clock, err = member.OpenClock(dir)
	must(t, err)
	s.etcd, err = member.Dial(dir, state.Self.ClientURL())
	must(t, err)
	s.etcd.Close() // every read fails
	stop, err := s.listen()
	must(t, err)
	defer stop()
	ask := func(to roster.Machine) error {
		c := peer.NewClient(dir)
		defer c.Close()
		_, err := peer.Status.Call(t.Context(), c, to, peer.None{})
		return err
	}
	must(t, ask(state.Self))
	earlier := state.Self
	earlier.ID = "earlier"
	if err := ask(earlier); err == nil {
		t.Error("it answers for an earlier machine at its address")
	}
	anonymous := &http.Client{Transport: &http.Transport{DialTLSContext: tlsfiles.Client{CAFile: dir.Path(home.PeerCA)}.Dial, DisableKeepAlives: true}}
	r, err := anonymous.Post("https://"+state.Self.ServerAddr()+string(peer.Status), "", strings.NewReader("{}"))
	must(t, err)
	defer r.Body.Close()
	if body, _ := io.ReadAll(r.Body); !bytes.Contains(body, []byte("certificate is required")) {
		t.Errorf("without a certificate: %s", body)
	}
	// The saved roster alone must not make a machine delete its data.
	s.saved.Store(&home.State{View: roster.View{Generation: 1}})
	if err := ask(state.Self); err == nil || errors.As(err, new(*peer.NotListedError)) {
		t.Errorf("an unknown machine, without etcd: %v", err)
	}
}

func TestWhenToDefragment(t *testing.T) {
	for h, want := range map[member.Health]bool{
		{Quota: 100, Size: 40, InUse: 1}:  false,
		{Quota: 100, Size: 60, InUse: 1}:  true,
		{Quota: 100, Size: 60, InUse: 30}: false,
	} {
		if h.Fragmented() != want {
			t.Errorf("%+v: want %v", h, want)
		}
	}
}

func TestOwnCredentialsWin(t *testing.T) {
	saved := map[string]string{"AWS_ACCESS_KEY_ID": "saved", "AWS_SECRET_ACCESS_KEY": "saved"}
	for _, c := range []struct{ set, used, kept string }{
		{"", "saved", "saved"},
		{"AWS_ACCESS_KEY_ID", "own", "own"},
		{"AWS_SHARED_CREDENTIALS_FILE", "", ""},
		{"AWS_ACCESS_KEY_ID AWS_SESSION_TOKEN", "own", "saved"},
	} {
		for _, name := range []string{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_SHARED_CREDENTIALS_FILE", "AWS_PROFILE"} {
			if t.Setenv(name, ""); strings.Contains(c.set, name) {
				t.Setenv(name, "own")
			}
		}
		if kept := (home.Shared{}).UseEnv(saved); kept["AWS_ACCESS_KEY_ID"] != c.kept || os.Getenv("AWS_ACCESS_KEY_ID") != c.used {
			t.Errorf("%+v: uses %q, keeps %v", c, os.Getenv("AWS_ACCESS_KEY_ID"), kept)
		}
	}
}
