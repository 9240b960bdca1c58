package etcdembed

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"

	"go.uber.org/zap"
)

func TestWarningsAreLoggedOnceAndWithoutData(t *testing.T) {
	var b bytes.Buffer
	ctx, stop := context.WithCancel(t.Context())
	z := withWarnings(ctx, etcdLog{log: slog.New(slog.NewTextHandler(&b, nil))}).With(zap.String("member", "m"))
	z.Info("chatter")
	z.Warn(routine[0])
	for range 3 {
		z.Warn("slow fdatasync", zap.String("request", "secret"))
		z.Error("failed to purge")
	}
	stop()
	z.Warn("stopping")
	if got := b.String(); strings.Count(got, "\n") != 2 || !strings.Contains(got, `level=WARN msg="etcd: slow fdatasync" member=m`+"\n") {
		t.Error(got)
	}
}
