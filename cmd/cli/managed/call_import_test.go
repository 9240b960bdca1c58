package managed

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/cmd/cli/controlapi"
	"github.com/redoubtdb/redoubt/control/wire"
)

func TestEarlierImportDoesNotPassForADirectOne(t *testing.T) {
	for _, phase := range []wire.ImportPhase{wire.ImportSwitched, wire.ImportCanceled} {
		client := clientOf(t, func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"cluster":"shop","sources":["redis://earlier.invalid"],"phase":%q,"direct_import":"stalled"}`, phase)
		})
		var out strings.Builder
		cmd := &cobra.Command{}
		cmd.SetContext(t.Context())
		cmd.SetOut(&out)
		c := Call{cmd, client, &controlapi.Options{JSON: new(false)}, &controlapi.Waiter{Timeout: time.Minute}, "shop"}

		i, err := c.Import()
		if err != nil {
			t.Fatal(err)
		}
		if err := c.PrintImport(i); err != nil || strings.Contains(out.String(), "earlier") {
			t.Errorf("%v, %s", err, &out)
		}
		clitest.WantContains(t, "the status", out.String(), "has no importer", "redoubt import --cluster shop --cancel", "--end")

		clitest.WantContains(t, "a switch", fmt.Sprint(RefuseDirectImport(i)), "nothing was changed", "has no importer")
	}
}

func TestImportWithoutItsSourceShowsTheWayOut(t *testing.T) {
	var problem atomic.Value
	problem.Store("connection refused")
	client := clientOf(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"cluster":"shop","phase":"following","problem":%q}`, problem.Swap(""))
	})
	var out, notes strings.Builder
	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	cmd.SetOut(&out)
	cmd.SetErr(&notes)
	c := Call{cmd, client, &controlapi.Options{JSON: new(false)}, &controlapi.Waiter{Timeout: time.Minute}, "shop"}

	i, err := c.Import()
	if err != nil {
		t.Fatal(err)
	}
	err = c.PrintImport(i)
	if err != nil || strings.Contains(out.String(), "behind") || strings.Contains(out.String(), "--switch") {
		t.Errorf("%v, %s", err, &out)
	}
	clitest.WantContains(t, "the status", out.String(), "lag unknown", "shop --end", "shop --cancel")

	if _, err := c.AwaitReady(i); err != nil {
		t.Fatal(err)
	}
	clitest.WantContains(t, "the switch", notes.String(), "Waiting up to 1m0s", "connection refused", "shop --end")
}

func TestFailedImportOffersToKeepTheCopy(t *testing.T) {
	var out strings.Builder
	cmd := &cobra.Command{}
	cmd.SetOut(&out)
	c := Call{cmd, nil, &controlapi.Options{JSON: new(false)}, nil, "shop"}
	if err := c.PrintImport(&wire.Import{Cluster: "shop", Phase: wire.ImportFailed, Problem: "wrong password"}); err != nil {
		t.Fatal(err)
	}
	clitest.WantContains(t, "the status", out.String(), "start the import again", "shop --end", "shop --cancel")
}
