package backup

import (
	"context"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/internal/sys/child"
)

// Command prepares a child of this program that reads a cluster's objects with its master keys. The child has no fence,
// so it must neither publish nor delete any.
func (r *Reader) Command(ctx context.Context, cluster string, keys []string, args ...string) *child.Cmd {
	cfg := r.w.cfg
	args = slices.Concat(args, []string{"--cluster", cluster, "--encryption-key=" + strings.Join(keys, ",")}, cfg.Args)
	return child.Command(ctx, cfg.Program, args, slices.Concat(environment(), cfg.Env, []string{"TMPDIR=" + cfg.tempDir()}), "")
}
