package changescmd

import (
	"context"
	"io"
	"log/slog"

	"github.com/redoubtdb/redoubt/internal/app/changes"
)

// changePrinter is a changes.Sink that stores no position, and says it at the end.
type changePrinter struct {
	w      io.Writer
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
	var text []byte
	for i := range b.Changes {
		text = p.format.append(text, &b.Changes[i])
	}
	_, err := p.w.Write(text)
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
