package engine

import (
	"slices"

	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/wal"
)

// keepFrom is how many bytes an argument has that keeps the entry's memory rather than a copy of
// its own, if it is most of the entry.
const keepFrom = 64 << 20

// largeUnits are those of an entry with a large payload, checked and read before the
// engine's lock is taken: all that takes long about them.
type largeUnits struct {
	after  wal.Position // the entry was found to follow this
	units  [][]wal.Effect
	shared [][]byte
}

// readLarge checks and reads an entry, whose memory nobody uses afterwards. The lock is not held.
func (e *Engine) readLarge(entry *wal.Entry) (*largeUnits, error) {
	l := &largeUnits{after: e.Position()}
	if err := l.after.Check(entry); err != nil {
		return nil, err
	}
	if entry.Kind != wal.KindEffects {
		return l, nil
	}
	err := wal.EachUnit(entry.Payload, func(effects []wal.Effect) error {
		effects = slices.Clone(effects)
		for i := range effects {
			effects[i].Args = slices.Clone(effects[i].Args)
			l.share(effects[i].Args, len(entry.Payload))
		}
		l.units = append(l.units, effects)
		return nil
	})
	return l, err
}

// share lets the database keep large arguments of an entry of size bytes.
func (l *largeUnits) share(args [][]byte, size int) {
	for i, a := range args {
		if len(a) < large.From {
			continue
		}
		if len(a) < max(keepFrom, size/2) {
			a = large.Clone(a, len(a))
			args[i] = a
		}
		large.Share(a)
		l.shared = append(l.shared, a)
	}
}

func (l *largeUnits) release() {
	for _, a := range l.shared {
		large.Unshare(a)
	}
}

// each is wal.EachUnit, of the payload if it was not read before.
func (l *largeUnits) each(payload []byte, fn func([]wal.Effect) error) error {
	if l == nil {
		return wal.EachUnit(payload, fn)
	}
	for _, u := range l.units {
		if err := fn(u); err != nil {
			return err
		}
	}
	return nil
}
