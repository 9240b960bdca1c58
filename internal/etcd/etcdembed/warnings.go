package etcdembed

import (
	"context"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// repeatAfter is the least time between two warnings with the same message. etcd warns of every slow request.
const repeatAfter = time.Minute

// routine are the beginnings of warnings about settings that are intended.
var routine = []string{"simple token is not cryptographically signed"}

// LogWarnings makes a member also log etcd's warnings and errors, until ctx ends. Stopping causes harmless ones.
func LogWarnings(ctx context.Context, c *embed.Config, log *slog.Logger) {
	c.ZapLoggerBuilder = embed.NewZapLoggerBuilder(withWarnings(ctx, etcdLog{log: log, dir: filepath.Dir(c.Dir)}))
}

func withWarnings(ctx context.Context, l etcdLog) *zap.Logger {
	l.warns = func(message string) bool {
		return ctx.Err() == nil && !slices.ContainsFunc(routine, func(start string) bool { return strings.HasPrefix(message, start) })
	}
	return zap.New(zapcore.NewSamplerWithOptions(l, repeatAfter, 1, 0))
}
