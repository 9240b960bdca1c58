package output

import (
	"fmt"
	"io"
	"log/slog"

	"github.com/redoubtdb/redoubt/internal/telemetry/jsonlog"
)

// NewLogger returns a logger for the values of --log-level and --log-format.
func NewLogger(w io.Writer, level, format string) (*slog.Logger, error) {
	log, _, err := NewLoggerWithLevel(w, level, format)
	return log, err
}

// NewLoggerWithLevel is like NewLogger, and also returns the variable that changes the level.
func NewLoggerWithLevel(w io.Writer, level, format string) (*slog.Logger, *slog.LevelVar, error) {
	l := &slog.LevelVar{}
	if err := l.UnmarshalText([]byte(level)); err != nil {
		return nil, nil, fmt.Errorf("--log-level must be debug, info, warn or error, not %q", level)
	}
	o := &slog.HandlerOptions{Level: l}
	switch format {
	case "text":
		return slog.New(slog.NewTextHandler(w, o)), l, nil
	case "json":
		return slog.New(jsonlog.UniqueKeys(slog.NewJSONHandler(w, o))), l, nil
	}
	return nil, nil, fmt.Errorf("--log-format must be text or json, not %q", format)
}
