package exportcmd

import (
	"fmt"
	"strings"
	"testing"
)

func TestPlaintextListensOnLoopbackByDefault(t *testing.T) {
	for overTLS, want := range map[bool]string{false: "127.0.0.1", true: ""} {
		if host, port, err := listenAddress("", overTLS); host != want || port != defaultPort || err != nil {
			t.Errorf("TLS %v: %q, %d, %v", overTLS, host, port, err)
		}
	}
}

func TestUsage(t *testing.T) {
	for line, want := range map[string]string{
		"--switch":                     "specify the server",
		"--cancel --resume-writes":     "only one",
		"--status --listen a:1":        "leave that running",
		"--allow-sync":                 "may be erased",
		"--allow-sync --switch":        "only one",
		"--skip-indexes":               "needs --switch",
		"--timeout 5s":                 "needs --switch",
		"--switch --to a --timeout 0s": "between 1s and 1h",
		"--to a --to-version redis-8":  "omit --to-version",
		"--to-version 8":               "not a version",
		"--to-version redis-6.2":       "too old",
		"--nice -1":                    "between 0 and 19",
		"--listen 7000":                "not host:port",
		"--listen-client-ca f":         "needs both",
	} {
		cmd := New()
		err := cmd.ParseFlags(append(strings.Fields(line), "--dir", t.TempDir()))
		if err == nil {
			err = cmd.PreRunE(cmd, nil)
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
	}
}
