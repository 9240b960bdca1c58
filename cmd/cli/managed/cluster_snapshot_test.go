package managed

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/control/spec"
)

func TestUnsetNeedsAParameterThatTheSnapshotPassesOn(t *testing.T) {
	client := clientOf(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/snapshots/first" {
			fmt.Fprint(w, `{"status":{"cluster_configuration":{"parameter_group_name":"small","parameters":{"timeout":"5"}},"parameters":{"timeout":"5","databases":"2"}}}`)
		} else {
			fmt.Fprint(w, "{}") // a group without parameters
		}
	})
	for args, want := range map[string]string{
		"--unset timeout":    "map[databases:2]",
		"--unset databases":  "map[timeout:5]",
		"--set maxclients=9": "map[databases:2 timeout:5]",
		"--unset maxclients": `inherits no parameter "maxclients" from snapshot first`,

		// Another group replaces the one that had this parameter.
		"--unset databases --parameter-group-name other": `inherits no parameter "databases"`,
	} {
		cmd := &cobra.Command{}
		cmd.SetContext(t.Context())
		parameterFlags(cmd.Flags())
		cmd.Flags().String("snapshot-name", "first", "")
		cmd.Flags().String("parameter-group-name", "", "")
		if err := cmd.ParseFlags(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}

		var in spec.Cluster
		err := inheritFromSnapshot(cmd, client, &in)
		got := fmt.Sprint(in.Parameters)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", args, got, want)
		}
	}
}
