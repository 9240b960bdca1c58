package node

import (
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/node/engine"
)

func getDialect(e *engine.Engine, _ *settings) string {
	if e.Dialect.Valkey.Load() {
		return "valkey"
	}
	return "redis"
}

func setDialect(e *engine.Engine, _ *settings, v config.Value) error {
	e.Dialect.Valkey.Store(v.Text == "valkey")
	return nil
}

func describeDialect(d *engine.Dialect, now time.Time) etcdfence.NodeDialect {
	return etcdfence.NodeDialect{Valkey: d.Valkey.Load(), Mismatch: d.Mismatch(now)}
}
