package output

import (
	"fmt"
	"io"
	"log/slog"
)

// NewLogger writes what the program has to say about itself.
func NewLogger(w io.Writer, level, format string) (*slog.Logger, error) {
	log, _, err := NewLoggerWithLevel(w, level, format)
	return log, err
}

// NewLoggerWithLevel is NewLogger whose level can be changed.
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
		return slog.New(slog.NewJSONHandler(w, o)), l, nil
	}
	return nil, nil, fmt.Errorf("--log-format must be text or json, not %q", format)
}
