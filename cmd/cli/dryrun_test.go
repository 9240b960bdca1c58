package cli

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/control/wire"
)

// controlsDryRuns needs the user alice, and hosts.
func controlsDryRuns(t *testing.T) {
	says(t, exit.OK, "was created", "acl create store --user-names alice")
	says(t, exit.OK, "being created", "cluster create --cluster store --node-memory 1GiB --acl-name store")
	members := func(want string) {
		t.Helper()
		says(t, exit.OK, " "+want+"\n", "acl show store")
	}
	says(t, exit.OK, "rediss://web:", "user create web --cluster store --access-string on")
	members("alice, web")
	says(t, exit.Failed, "acl update store --add-user web", "user create web --cluster store --access-string on")
	says(t, exit.NotFound, "not found", "user create stray --cluster stroe --access-string on")
	says(t, exit.NotFound, "not found", "user show stray")

	says(t, exit.NotFound, "user wbe in ACL store", "acl update store --remove-user wbe")
	says(t, exit.Usage, "nobody", "acl update store --add-user nobody")
	says(t, exit.Usage, "complete list", "acl update store --add-user web --user-names alice")
	says(t, exit.OK, "unchanged", "acl update store --add-user web")
	says(t, exit.OK, "User web is removed", "acl update store --remove-user web")
	members("alice")
	says(t, exit.OK, "User web can log in", "acl update store --add-user web")
	members("alice, web")
	says(t, exit.OK, `"kind": "restart"`, "cluster update store --node-memory 2GiB --dry-run --json")
	says(t, exit.OK, "Nothing restarts", "cluster update store --description x --dry-run")

	for _, c := range [][2]string{
		{"acl update store --user-names web", "User alice is removed"},
		{"cluster update store --node-memory 2GiB --set timeout=5", "idle for 5 s"},
		{"cluster rotate-ca store", "cannot be undone"},
		{"cluster delete store --skip-final-snapshot", "cannot be undone"},
	} {
		before := strings.Count(mustCLI(t, "operation", "ls", "--limit", "1000"), "\n")
		effects, complete := strings.CutSuffix(mustCLI(t, strings.Fields(c[0]+" --dry-run")...), "Dry run: nothing was changed.\n")
		if after := strings.Count(mustCLI(t, "operation", "ls", "--limit", "1000"), "\n"); !complete || !strings.Contains(effects, c[1]) || after != before {
			t.Errorf("%s --dry-run starts %d operations, and prints:\n%s", c[0], after-before, effects)
		}
		if _, stderr, code := cli(t, strings.Fields(c[0])...); code != exit.OK || !strings.HasPrefix(stderr, effects) {
			t.Errorf("%s: exit code %d, and\n%s\ninstead of\n%s", c[0], code, stderr, effects)
		}
	}
}

// stubControlPlane has no dry runs, refuses to update the ACL "frozen", and counts the changes that it accepts.
func stubControlPlane(t *testing.T) (login []string, changes *atomic.Int32) {
	changes = new(atomic.Int32)
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		refuse := func(status int, kind, detail string) {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"status":%d,"type":%q,"detail":%q}`, status, kind, detail)
		}
		switch {
		case strings.Count(r.URL.Path, "/") > 3:
			refuse(http.StatusNotFound, wire.ProblemNotFound, "unknown path: /v1/openapi.json lists all paths")
			return
		case r.Method == http.MethodPatch && r.URL.Path == "/v1/acls/frozen":
			refuse(http.StatusForbidden, wire.ProblemForbidden, "outside the scope")
			return
		case r.Method != http.MethodGet:
			changes.Add(1)
		}
		fmt.Fprint(w, `{"version":1,"spec":{"name":"shop","acl_name":"frozen"}}`)
	}))
	t.Cleanup(server.Close)
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	return []string{"--api", server.URL, "--api-ca", ca, "--token", "rdt_test"}, changes
}

func TestFailedPlanRefusesOnlyTheDryRun(t *testing.T) {
	t.Parallel()
	login, changes := stubControlPlane(t)
	for _, line := range []string{"cluster update shop --node-memory 1GiB", "cluster delete shop", "acl update shop --add-user web"} {
		says(t, exit.NotFound, "unknown path", line+" --dry-run", login...)
		dry := changes.Swap(0)
		says(t, exit.OK, "were not checked", line, login...)
		if made := changes.Swap(0); dry != 0 || made != 1 {
			t.Errorf("%s makes %d changes, and %d with --dry-run", line, made, dry)
		}
	}
}

func TestUserIsDeletedAgainIfItsACLRefuses(t *testing.T) {
	t.Parallel()
	login, changes := stubControlPlane(t)
	says(t, exit.Failed, "the user was not created", "user create web --cluster shop --access-string on", login...)
	if n := changes.Load(); n != 2 {
		t.Errorf("%d changes, want a creation and a deletion", n)
	}
}
