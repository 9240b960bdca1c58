// Package etcdembed configures and starts an etcd member that runs inside the redoubt program.
package etcdembed

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// DefaultQuota leaves room for many full log heads.
const DefaultQuota = 8 << 30

// Config returns the settings of a member with its data in dir, apart from its name and addresses. They keep memory
// and files small under a log that is written and trimmed all the time: few raft entries in memory, two WAL files,
// and large backend batches, which halve the p99 of appends.
func Config(dir string, log *slog.Logger) *embed.Config {
	c := embed.NewConfig()
	c.Dir = dir
	c.SnapshotCount = 1000
	c.SnapshotCatchUpEntries = 500
	c.MaxWalFiles = 2
	c.BackendBatchInterval = time.Second
	c.BackendBatchLimit = 100_000
	c.QuotaBackendBytes = DefaultQuota
	c.ElectionMs = 500
	c.TickMs = 50
	c.EnableGRPCGateway = false
	c.GRPCAdditionalServerOptions = serverOptions()
	c.ZapLoggerBuilder = embed.NewZapLoggerBuilder(zap.New(etcdLog{log: log, dir: filepath.Dir(dir)}))
	return c
}

// AwaitReady waits until a member serves requests.
func AwaitReady(ctx context.Context, server *embed.Etcd) (err error) {
	select {
	case <-server.Server.ReadyNotify():
	case err = <-server.Err():
	case <-server.Server.StopNotify():
		err = errors.New("it stopped")
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	return err
}

// etcdLog is a zapcore.Core that passes on what etcd logs as an error. What it
// logs as fatal ends the process, so that must not go unheard; its other errors
// include what is said on every start and stop, so they are for debugging.
type etcdLog struct {
	log *slog.Logger
	dir string // of the data
	// warns, if set, selects the warnings and errors that are logged as warnings.
	warns func(message string) bool
}

// Enabled implements zapcore.LevelEnabler.
func (l etcdLog) Enabled(level zapcore.Level) bool {
	return level >= zapcore.ErrorLevel || level == zapcore.WarnLevel && l.warns != nil
}

// With implements zapcore.Core.
func (l etcdLog) With(fields []zapcore.Field) zapcore.Core {
	l.log = l.log.With(attributes(fields)...)
	return l
}

// Check implements zapcore.Core.
func (l etcdLog) Check(e zapcore.Entry, c *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if l.Enabled(e.Level) {
		return c.AddCore(e, l)
	}
	return c
}

// Write implements zapcore.Core.
func (l etcdLog) Write(e zapcore.Entry, fields []zapcore.Field) error {
	level := slog.LevelDebug
	if e.Level > zapcore.ErrorLevel {
		level = slog.LevelError
	} else if l.warns != nil && l.warns(e.Message) {
		level = slog.LevelWarn
	}
	attrs := attributes(fields)
	l.log.Log(context.Background(), level, "etcd: "+e.Message, attrs...)
	if level == slog.LevelError && strings.Contains(fmt.Sprint(attrs...), syscall.ENOSPC.Error()) {
		l.log.Error("the disk of " + l.dir + " is full, which etcd does not live through: make room and start again, nothing that was acknowledged is lost")
	}
	return nil
}

// Sync implements zapcore.Core.
func (etcdLog) Sync() error { return nil }

// attributes are a zap entry's fields for slog.
func attributes(fields []zapcore.Field) []any {
	m := zapcore.NewMapObjectEncoder()
	for _, f := range fields {
		f.AddTo(m)
	}
	delete(m.Fields, "request") // it can contain stored values
	delete(m.Fields, "request content")
	attrs := make([]any, 0, len(m.Fields))
	for _, k := range slices.Sorted(maps.Keys(m.Fields)) {
		attrs = append(attrs, slog.Any(k, m.Fields[k]))
	}
	return attrs
}
