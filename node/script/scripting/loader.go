package scripting

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/redoubtdb/redoubt/node/script"
)

const (
	// loadTime is how long FUNCTION LOAD may take, in Redis as well.
	loadTime = 500 * time.Millisecond
	// reloadTime is how long it may take elsewhere, where it has to succeed.
	reloadTime = 4 * loadTime
)

// loading is the host of a library that is being loaded. It can call nothing.
type loading struct {
	log   *slog.Logger
	until time.Time
}

var errLoadTime = errors.New("ERR FUNCTION LOAD timeout")

// OverLimit implements script.Host. The library's error says it.
func (*loading) OverLimit() {}

// Pause implements script.Host.
func (l *loading) Pause() error {
	if time.Now().After(l.until) {
		return errLoadTime
	}
	return nil
}

// Log implements script.Host.
func (l *loading) Log(level int, message string) { Log(l.log, level, message, "FUNCTION LOAD") }

// Call implements script.Host.
func (l *loading) Call(int, [][]byte) []byte { return []byte("-ERR no command can be called here\r\n") }

// Allowed implements script.Host.
func (l *loading) Allowed([][]byte) (allowed, known bool) { return false, false }

// Log writes what a script has passed to redis.log.
func Log(log *slog.Logger, level int, message, name string) {
	log.Log(context.Background(), [...]slog.Level{slog.LevelDebug, slog.LevelDebug, slog.LevelInfo, slog.LevelWarn}[level], message, "script", name)
}

// Load runs a new library, for a Change.
func (f *Libraries) Load(code string) (*Library, error) {
	lib, err := f.currentLoader().Load(f.host(loadTime), code)
	return &Library{code, lib}, err
}

// Restore is Load for a library of a dump, which an earlier version may have made.
func (f *Libraries) Restore(code string) (*Library, error) {
	lib, err := f.currentLoader().LoadStored(f.host(loadTime), code)
	return &Library{code, lib}, err
}

// reload runs a library that was valid when it was stored. If it fails now, it has no functions.
func (f *Libraries) reload(name, code string) *Library {
	lib, err := f.currentLoader().LoadStored(f.host(reloadTime), code)
	if err != nil {
		f.log.Error("a function library failed to load; its functions are unavailable until it is replaced", "library", name, "err", err)
		lib = &script.Library{Name: name, Err: err}
	}
	return &Library{code, lib}
}

func (f *Libraries) host(timeout time.Duration) *loading {
	return &loading{log: f.log, until: time.Now().Add(timeout)}
}

// currentLoader is the one that all libraries share, for the present limit on a script's memory.
func (f *Libraries) currentLoader() *script.Loader {
	if limit := f.limit(); f.loader == nil || f.loaderLimit != limit {
		f.loader, f.loaderLimit = script.NewLoader(limit), limit
	}
	return f.loader
}
