package admin

import (
	"fmt"
	"reflect"
	"strconv"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/redoubtdb/redoubt/node/engine"
)

// infoWriter renders the fields of INFO. There are hundreds, and they are written under the engine's
// lock, so the common kinds need neither package fmt nor an allocation.
type infoWriter struct {
	text   []byte
	peer   engine.Peer // who asks
	status Status
	role   string // as the Replication section has reported it, if it was asked for
}

var infoWriters = sync.Pool{New: func() any { return new(infoWriter) }}

// section begins a section.
func (w *infoWriter) section(title string) {
	if len(w.text) > 0 {
		w.text = append(w.text, "\r\n"...)
	}
	w.end(append(append(w.text, "# "...), title...))
}

// begin returns the text with the start of a field. The caller appends the value, and passes it to end.
func (w *infoWriter) begin(name string) []byte { return append(append(w.text, name...), ':') }

func (w *infoWriter) end(text []byte) { w.text = append(text, '\r', '\n') }

// field writes a string or an integer. It calls no method of the value, because every caller would
// then have to allocate its argument.
func (w *infoWriter) field(name string, value any) {
	b := w.begin(name)
	switch v := reflect.ValueOf(value); {
	case v.CanInt():
		b = strconv.AppendInt(b, v.Int(), 10)
	case v.CanUint():
		b = strconv.AppendUint(b, v.Uint(), 10)
	default:
		b = append(b, v.String()...)
	}
	w.end(b)
}

// detail is field for a value of any type.
func (w *infoWriter) detail(name string, value any) {
	switch value.(type) {
	case string, int, int64, uint64:
		w.field(name, value)
	default:
		w.end(fmt.Append(w.begin(name), value))
	}
}

// always writes fields that have the same value.
func (w *infoWriter) always(value string, names ...string) {
	for _, name := range names {
		w.end(append(w.begin(name), value...))
	}
}

// decimal writes a number with two decimals.
func (w *infoWriter) decimal(name string, f float64) { w.end(appendDecimal(w.begin(name), f)) }

// percent is decimal with a percent sign.
func (w *infoWriter) percent(name string, f float64) {
	w.end(append(appendDecimal(w.begin(name), f), '%'))
}

func appendDecimal(b []byte, f float64) []byte { return strconv.AppendFloat(b, f, 'f', 2, 64) }

// human writes a size as Human does.
func (w *infoWriter) human(name string, bytes uint64) { w.end(appendHuman(w.begin(name), bytes)) }

// seconds writes a time with six decimals.
func (w *infoWriter) seconds(name string, t unix.Timeval) {
	b := strconv.AppendInt(w.begin(name), int64(t.Sec), 10)

	// The added million keeps the leading zeros, and its own digit becomes the point.
	point := len(b)
	b = strconv.AppendInt(b, 1e6+int64(t.Usec), 10)
	b[point] = '.'
	w.end(b)
}
