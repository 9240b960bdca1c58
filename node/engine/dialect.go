package engine

import (
	"strings"
	"sync/atomic"
	"time"
)

// Dialect decides whether a client's JSON and search commands follow Redis or Valkey. It needs no lock.
type Dialect struct {
	Valkey atomic.Bool // module-dialect

	mismatched atomic.Int64 // see Mismatch; Unix milliseconds
}

// choose returns command.Ctx.Valkey for a JSON or search command. The name of the library only informs Mismatch.
func (d *Dialect) choose(s *Session, now int64) (valkey bool) {
	if d.Valkey.Load() {
		return s.shardWrite == nil // a coordinator has applied its own dialect
	}
	if strings.HasPrefix(s.libName, "Glide") || strings.HasPrefix(s.libName, "valkey") || strings.HasPrefix(s.libName, "iovalkey") {
		d.mismatched.Store(now)
	}
	return false
}

// Mismatch reports whether the dialect is Redis's, and a client library of Valkey has used it in the last hour.
func (d *Dialect) Mismatch(now time.Time) bool {
	return !d.Valkey.Load() && now.Sub(time.UnixMilli(d.mismatched.Load())) < time.Hour
}
