package changescmd

import (
	"bufio"
	"context"
	"log/slog"

	"github.com/redoubtdb/redoubt/jobs/changes"
)

// changePrinter is a changes.Sink that stores no position, and says it at the end.
type changePrinter struct {
	w      *bufio.Writer
	format *changeFormat
	log    *slog.Logger
	at     *changes.Position
}

func (p *changePrinter) Position(context.Context) (*changes.Position, error) { return p.at, nil }

func (p *changePrinter) Begin(_ context.Context, at changes.Position) error {
	p.at = &at
	return nil
}

func (p *changePrinter) Deliver(_ context.Context, b changes.Batch) error {
	for i := range b.Changes {
		if err := p.format.write(p.w, &b.Changes[i]); err != nil {
			return err
		}
	}
	err := p.w.Flush()
	if err == nil {
		p.at = &b.To
	}
	return err
}

func (p *changePrinter) Close() error {
	if p.at != nil {
		p.log.Info("to resume from here, use --from " + p.at.String())
	}
	return nil
}
