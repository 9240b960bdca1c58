package changescmd

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"time"
	"unicode/utf8"

	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/jobs/changes"
	"github.com/redoubtdb/redoubt/wal"
)

// Limits in bytes of what a terminal shows: of one argument, and of a command or value.
const (
	shownArgument = 256
	shownValue    = 1024
)

// changeFormat prints changes as JSON or as text. Text has each effect on a complete line, for grep.
type changeFormat struct {
	json, full bool
	shorten    bool
	shortened  bool // something has been omitted
}

func (f *changeFormat) addFlags(set *pflag.FlagSet) {
	set.BoolVar(&f.json, "json", false, "print JSON, one change per line")
	set.BoolVar(&f.full, "full", false, "do not shorten long values on a terminal")
}

// fitTo shortens text for a terminal. Files and pipes always get everything.
func (f *changeFormat) fitTo(w io.Writer) { f.shorten = !f.full && output.IsTerminal(w) }

// explain says how to see what has been omitted, if anything was.
func (f *changeFormat) explain(w io.Writer) {
	if f.shortened {
		fmt.Fprintln(w, "Long values were shortened. To see them whole, pass --full or redirect the output.")
	}
}

// write prints a change effect by effect, because one change may have a whole large key. It does not flush w.
func (f *changeFormat) write(w *bufio.Writer, c *changes.Change) error {
	if f.json {
		for part := range c.JSONParts() {
			if _, err := w.Write(part); err != nil {
				return err
			}
		}
		return nil
	}

	dst := w.AvailableBuffer()
	head, indent := fmt.Sprintf("%s %d", moment.Format(c.Time), c.Seq), ""
	if c.Shard != nil {
		head = fmt.Sprintf("%s %d:%d", moment.Format(c.Time), *c.Shard, c.Seq)
	}
	if len(c.Effects) > 1 {
		dst, indent = fmt.Appendf(dst, "%s MULTI\n", head), "  "
	}
	for _, e := range c.Effects {
		dst = f.appendCommand(fmt.Appendf(dst, "%s %s[%d]", head, indent, e.DB), e.Command)
		if dst = fmt.Appendf(dst, "  # by %s", madeBy(c, e)); e.Slots != nil {
			dst = fmt.Appendf(dst, ", in slots %s", cmp.Or(e.Slots.String(), "none"))
		}
		dst = append(dst, '\n')
		for i := range e.Deltas {
			dst = f.appendDelta(fmt.Appendf(dst, "%s %s~ ", head, indent), &e.Deltas[i])
		}
		if _, err := w.Write(dst); err != nil {
			return err
		}
		dst = w.AvailableBuffer()
	}
	if len(c.Effects) > 1 {
		dst = fmt.Appendf(dst, "%s EXEC\n", head)
	}
	for i := range c.Values {
		dst = f.appendValue(fmt.Appendf(dst, "%s = ", head), &c.Values[i])
	}
	_, err := w.Write(dst)
	return err
}

func (f *changeFormat) appendCommand(dst []byte, args []changes.Bytes) []byte {
	start := len(dst)
	for i, a := range args {
		if dst = append(dst, ' '); f.shorten && len(dst)-start > shownValue {
			return f.appendOmitted(dst, output.Plural(len(args)-i, "argument", "arguments"))
		}
		dst = f.appendArg(dst, a)
	}
	return dst
}

func (f *changeFormat) appendDelta(dst []byte, d *changes.Delta) []byte {
	if dst = f.appendKey(dst, d.DB, d.Key, d.Type); d.Type != "none" {
		dst = f.appendJSON(append(dst, ' '), changes.JSON(d.Edit))
	}
	return append(appendExpiry(dst, d.ExpiresAt), '\n')
}

func (f *changeFormat) appendValue(dst []byte, v *changes.Value) []byte {
	if dst = f.appendKey(dst, v.DB, v.Key, v.Type); v.TooLarge {
		dst = append(dst, " beyond --max-value"...)
	} else if v.Value != nil {
		dst = f.appendJSON(append(dst, ' '), v.Value)
	}
	if dst = appendExpiry(dst, v.ExpiresAt); v.FieldsExpireAt != nil {
		dst = f.appendJSON(append(dst, ", fields until "...), v.FieldsExpireAt)
	}
	return append(dst, '\n')
}

func (f *changeFormat) appendKey(dst []byte, db int, key []byte, keyType string) []byte {
	return append(f.appendArg(fmt.Appendf(dst, "[%d] ", db), key), " "+keyType...)
}

func (f *changeFormat) appendArg(dst, arg []byte) []byte {
	if !f.shorten || len(arg) <= shownArgument {
		return output.AppendArg(dst, arg)
	}
	return f.appendOmitted(output.AppendArg(dst, arg[:shownArgument]), output.Size(int64(len(arg)-shownArgument)))
}

func (f *changeFormat) appendJSON(dst, text []byte) []byte {
	if !f.shorten || len(text) <= shownValue {
		return append(dst, text...)
	}
	n := shownValue
	for !utf8.RuneStart(text[n]) {
		n--
	}
	return f.appendOmitted(append(dst, text[:n]...), output.Size(int64(len(text)-n)))
}

func (f *changeFormat) appendOmitted(dst []byte, amount string) []byte {
	f.shortened = true
	return fmt.Appendf(dst, "...(%s more)", amount)
}

func appendExpiry(dst []byte, atMillis int64) []byte {
	if atMillis == 0 {
		return dst
	}
	return append(dst, " until "+moment.Format(time.UnixMilli(atMillis))...)
}

func madeBy(c *changes.Change, f changes.Effect) string {
	switch {
	case f.Expired:
		return wal.ByExpiry.String()
	case c.Cause == wal.ByClient.String():
		return describe.Origin(wal.Origin{Cause: wal.ByClient, User: c.User, Client: c.Client, Address: c.Address})
	}
	return c.Cause
}
