package cli

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/redoubtdb/redoubt/internal/app/changes"
	"github.com/redoubtdb/redoubt/internal/base/moment"
	"github.com/redoubtdb/redoubt/wal"
)

// changePrinter is a changes.Sink that stores no position, and says it at the end.
type changePrinter struct {
	w    io.Writer
	json bool
	log  *slog.Logger
	at   *changes.Position
}

func (p *changePrinter) Position(context.Context) (*changes.Position, error) { return p.at, nil }

func (p *changePrinter) Begin(_ context.Context, at changes.Position) error {
	p.at = &at
	return nil
}

func (p *changePrinter) Deliver(_ context.Context, b changes.Batch) error {
	var text []byte
	for i := range b.Changes {
		text = appendChange(text, &b.Changes[i], p.json)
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

// appendChange appends a change as JSON, or for people: each effect on a line that says all, for grep.
func appendChange(dst []byte, c *changes.Change, asJSON bool) []byte {
	if asJSON {
		return c.AppendJSON(dst)
	}
	head, indent := fmt.Sprintf("%s %d", moment.Format(c.Time), c.Seq), ""
	if len(c.Effects) > 1 {
		dst, indent = fmt.Appendf(dst, "%s MULTI\n", head), "  "
	}
	for _, f := range c.Effects {
		dst = fmt.Appendf(dst, "%s %s[%d]", head, indent, f.DB)
		for _, a := range f.Command {
			dst = appendArg(append(dst, ' '), a)
		}
		dst = fmt.Appendf(dst, "  # by %s\n", madeBy(c, f))
	}
	if len(c.Effects) > 1 {
		dst = fmt.Appendf(dst, "%s EXEC\n", head)
	}
	for _, v := range c.Values {
		dst = fmt.Appendf(dst, "%s = [%d] %s %s", head, v.DB, appendArg(nil, v.Key), v.Type)
		if v.TooLarge {
			dst = append(dst, " beyond --max-value"...)
		} else if v.Value != nil {
			dst = append(append(dst, ' '), v.Value...)
		}
		if v.ExpiresAt != 0 {
			dst = append(dst, " until "+moment.Format(time.UnixMilli(v.ExpiresAt))...)
		}
		if v.FieldsExpireAt != nil {
			dst = append(append(dst, ", fields until "...), v.FieldsExpireAt...)
		}
		dst = append(dst, '\n')
	}
	return dst
}

func madeBy(c *changes.Change, f changes.Effect) string {
	switch {
	case f.Expired:
		return wal.ByExpiry.String()
	case c.Cause == wal.ByClient.String():
		return describeOrigin(wal.Origin{Cause: wal.ByClient, User: c.User, Client: c.Client, Address: c.Address})
	}
	return c.Cause
}
