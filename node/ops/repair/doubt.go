package repair

import (
	"context"
	"time"
)

// doubt remembers that the node's data is irreplaceable, because etcd may lose the records that say so.
type doubt struct {
	raised bool
	data   uint64
	asOf   time.Time // of the verdict at that time
}

// observe ends the doubt only for other data, or for a later verdict that confirms this data.
func (d *doubt) observe(f facts) {
	switch {
	case f.irreplaceable():
		if d.raised, d.data = true, f.data; f.verdict != nil {
			d.asOf = f.verdict.Time
		}
	case f.data != d.data, f.confirmed() && f.verdict.Time.After(d.asOf):
		*d = doubt{}
	}
}

// Irreplaceable reports whether the node must save its data before it drops it, because no load would bring it back.
func (r *Repairer) Irreplaceable() bool {
	return locked(r, func() bool {
		r.doubt.observe(r.facts())
		return r.doubt.raised || r.cause.save && (!r.secured || r.saved != "")
	})
}

// SaveBeforeReload quarantines a former primary whose irreplaceable data has uncommitted writes.
func (r *Repairer) SaveBeforeReload() {
	r.update(func() {
		if !r.cause.save {
			r.cause = unclean
		}
	})
}

// Saved returns the URL of a copy of the node's present data, or "".
func (r *Repairer) Saved() string {
	return locked(r, func() string {
		if r.savedData != r.env.DataID() {
			return ""
		}
		return r.saved
	})
}

// SetAside saves the data if it is irreplaceable and not saved yet. The node's roles have ended. It needs no etcd.
func (r *Repairer) SetAside(ctx context.Context) error {
	if !r.Irreplaceable() || r.Saved() != "" {
		return nil
	}
	return r.save(ctx)
}
