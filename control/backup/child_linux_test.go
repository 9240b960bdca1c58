package backup_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/backup"
)

func TestOOMKillerPrefersTheSnapshotProcess(t *testing.T) {
	b := newBench(t) // not parallel: a concurrent fork would keep the script busy
	must(t, b.initialize("shop"))
	c := b.config
	c.Program = filepath.Join(t.TempDir(), "score")
	must(t, os.WriteFile(c.Program, []byte(`#!/bin/sh
for _ in $(seq 300); do
	score=$(cat /proc/$$/oom_score_adj)
	[ "$score" = 1000 ] && break
	sleep 0.1
done
echo "score $score" >&2
exit 1
`), 0o700))
	if _, err := backup.New(c).Create(t.Context(), "shop", "first", noProgress); err == nil || !strings.Contains(err.Error(), "score 1000") {
		t.Errorf("got %v", err)
	}
}
