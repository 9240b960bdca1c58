package cli

import (
	"runtime/debug"
	"strings"
	"testing"
)

func TestVersionShowsTheCommit(t *testing.T) {
	releaseCommit = "f1b846c6"
	defer func() { releaseCommit = "" }()
	for flag, want := range map[string]string{"--json=false": "\ncommit   f1b846c6\n", "--json": `"commit": "f1b846c6"`} {
		var out strings.Builder
		cmd := newVersion()
		cmd.SetOut(&out)
		cmd.SetArgs([]string{flag})
		if err := cmd.Execute(); err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("%s: want %q, got %v and:\n%s", flag, want, err, &out)
		}
	}
}

func TestCommitOfABuild(t *testing.T) {
	t.Parallel()
	revision := debug.BuildSetting{Key: "vcs.revision", Value: "0123456789abcdef"}
	for want, info := range map[string]*debug.BuildInfo{
		"":               nil,
		"01234567":       {Settings: []debug.BuildSetting{revision, {Key: "vcs.modified", Value: "false"}}},
		"01234567-dirty": {Settings: []debug.BuildSetting{{Key: "vcs.modified", Value: "true"}, revision}},
	} {
		if got := commitOf(info); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
