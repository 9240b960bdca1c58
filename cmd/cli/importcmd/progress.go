package importcmd

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/jobs/importer"
)

// progressInterval is how often progress gets a line where there is no terminal.
const progressInterval = 10 * time.Second

// progressDisplay shows an import's progress and, as a slog.Handler, its messages. Unlike output.Progress it also
// writes to files, because an import can run unattended for hours.
type progressDisplay struct {
	w io.Writer

	mu    sync.Mutex
	last  importer.Progress
	shown time.Time // of the last line of progress; zero before the import has begun
}

func (d *progressDisplay) progress(p importer.Progress) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.clearLine()
	line, terminal := printable.Line(p.String()), output.IsTerminal(d.w)
	if p.Phase != d.last.Phase || p.Problem != d.last.Problem || !terminal && time.Since(d.shown) >= progressInterval {
		fmt.Fprintln(d.w, line)
		d.last, d.shown = p, time.Now()
	} else if terminal {
		fmt.Fprintf(d.w, "%.79s", line) // a line that wraps cannot be wiped
	}
}

func (d *progressDisplay) clearLine() {
	if output.IsTerminal(d.w) {
		fmt.Fprint(printable.Raw(d.w), "\r\x1b[K")
	}
}

func (d *progressDisplay) Handle(_ context.Context, r slog.Record) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.clearLine()
	_, err := fmt.Fprintln(d.w, r.Message)
	return err
}

func (d *progressDisplay) Enabled(context.Context, slog.Level) bool { return true }
func (d *progressDisplay) WithAttrs([]slog.Attr) slog.Handler       { return d }
func (d *progressDisplay) WithGroup(string) slog.Handler            { return d }
