package imports

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/advice"
	"github.com/redoubtdb/redoubt/jobs/importer"
)

var (
	fromOld   = wire.NewImport{Sources: []string{"redis://old.invalid"}, Password: "secret"}
	caughtUp  = importer.Progress{Phase: importer.PhaseFollowing}
	someNight = time.Unix(1e9, 0)
)

func askedToSwitch(t *testing.T) *store.Import {
	t.Helper()
	i := &store.Import{}
	err := start(i, fromOld, plain(fromOld), someNight)
	progressed(i, caughtUp, someNight)
	if err := errors.Join(err, askSwitch(i, false, someNight)); err != nil {
		t.Fatal(err)
	}
	return i
}

func TestLiveClusterIsLeftAlone(t *testing.T) {
	i := askedToSwitch(t)
	completed(i, importer.Result{})
	if start(i, fromOld, plain(fromOld), someNight) != errLive || askCancel(i) != errLive || askSwitch(i, false, someNight) != nil || force(i) != nil {
		t.Error("a request was answered wrongly")
	}
	if i.Phase != wire.ImportSwitched || i.Login.Password != "" {
		t.Errorf("afterwards: %#v", i)
	}
}

func TestSwitchBeginsSoonOrNever(t *testing.T) {
	soon, late, away := askedToSwitch(t), askedToSwitch(t), askedToSwitch(t)
	if progressed(soon, caughtUp, someNight.Add(time.Second)); !soon.InDoubt {
		t.Error("a switch does not begin")
	}
	progressed(late, caughtUp, someNight.Add(time.Hour))
	heldUp(away, "no route", someNight.Add(time.Hour))
	for _, i := range []*store.Import{late, away} {
		if i.InDoubt || i.Phase == wire.ImportSwitching || i.SwitchError == "" {
			t.Errorf("an hour late: %#v", i)
		}
	}
}

func TestFailedImportIsOnlyResumed(t *testing.T) {
	i := askedToSwitch(t)
	failed(i, "wrong password")
	if start(i, wire.NewImport{Sources: []string{"redis://other.invalid"}}, store.ImportLogin{}, someNight) == nil {
		t.Error("another source is mixed into the copy")
	}
	if err := start(i, wire.NewImport{Sources: []string{"redis://app@old.invalid:6379"}}, store.ImportLogin{}, someNight); err != nil || !i.Begun {
		t.Errorf("as another user: %v, %#v", err, i)
	}
}

func TestResolvedAddressesAreJudged(t *testing.T) {
	for address, want := range map[string]error{"10.0.0.1:6379": nil, "169.254.1.1:80": spec.ErrImportAddress, "[fe80::1%eth0]:80": spec.ErrImportAddress} {
		if err := mayDial("tcp", address, nil); !errors.Is(err, want) {
			t.Errorf("%s: %v", address, err)
		}
	}
}

func TestCancellationSaysWhatBecameOfTheData(t *testing.T) {
	for _, c := range []struct {
		asked  store.Import
		answer error
		want   string
	}{
		{store.Import{}, importer.ErrNoImport, "nothing was imported, and the cluster's data is unchanged"},
		{store.Import{}, importer.ErrNotEmpty, "nothing was imported"},
		{store.Import{Begun: true}, nil, "the cluster is empty"},
		{store.Import{Begun: true}, importer.ErrNoImport, "may have data"},
		{store.Import{Import: wire.Import{Keys: 1}}, importer.ErrNoImport, "may have data"},
	} {
		i := &c.asked
		result, err := (&attempt{asked: i}).afterCancel(t.Context(), c.answer)
		if err != nil {
			t.Fatal(err)
		}
		event := result(i)
		if i.Phase != wire.ImportCanceled || !strings.Contains(i.Notes[0], c.want) || !strings.Contains(event.Message, c.want) {
			t.Errorf("after %v: %s, %q, want %q", c.answer, i.Phase, i.Notes, c.want)
		}
	}
}

func TestProblemOfARunningImportIsInTheAPIsWords(t *testing.T) {
	cause := fmt.Errorf("it requires a password%w", advice.GivePassword)
	i := new(store.Import)
	progressed(i, importer.Progress{Phase: importer.PhaseConnecting, Problem: cause.Error(), Cause: cause}, someNight)
	if i.Problem != "it requires a password" {
		t.Error(i.Problem)
	}
}

func TestAdviceNamesRealFlags(t *testing.T) {
	i := new(store.Import)
	failure(fmt.Errorf("the copy is kept: open the cluster with it using %w, or start over with %w", advice.EndImport, advice.Replace))(i)
	got := i.Problem
	if !strings.Contains(got, "redoubt import --end") || !strings.Contains(got, "redoubt import --cancel") || strings.Contains(got, "--replace") {
		t.Error(got)
	}
}
