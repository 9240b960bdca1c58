package agent

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/fleet"
)

func TestReasonIsFoundInAJSONLog(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	log := `{"level":"ERROR","msg":"redoubt: bad \"port\"\n` + strings.Repeat("x", lineBytes) + `","exit_code":2}` + "\n{}\n"
	if err := os.WriteFile(path, []byte(log), 0o600); err != nil {
		t.Fatal(err)
	}
	exit := fleet.Exit{Code: exitUsage, Log: exitReasons(path, 0)}
	if got, want := describe(exit), `it exited with exit code 2: bad "port"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestCrashDoesNotRepeatAnAuditRecord(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	log := `{"audit":"command","outcome":"ok","actor":"ann","command":["acl","setuser","bob","~hr:*"]}` + "\n"
	if err := os.WriteFile(path, []byte(log), 0o600); err != nil {
		t.Fatal(err)
	}
	exit := fleet.Exit{Code: -1, Signal: "SIGKILL", Log: exitReasons(path, 0)}
	if got, want := describe(exit), "it was terminated by SIGKILL"; got != want || exit.Log != nil {
		t.Errorf("got %q with the lines %q, want %q", got, exit.Log, want)
	}
}
