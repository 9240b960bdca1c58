package aggregate

import (
	"cmp"
	"slices"
)

type applyStep struct{ source, name string }

func (s applyStep) compile(c *compiler) (stageFactory, error) {
	e, err := parseExpression(s.source, c.resolve)
	if err != nil {
		return nil, err
	}
	column, _ := c.scope.define(s.name)
	return func(r *run, next func(record) error) stage {
		return stage{push: func(rec record) (err error) {
			if rec.columns[column], err = e(r, rec.columns); err != nil {
				return err
			}
			return next(rec)
		}}
	}, nil
}

type filterStep struct{ source string }

func (s filterStep) compile(c *compiler) (stageFactory, error) {
	e, err := parseExpression(s.source, c.resolve)
	if err != nil {
		return nil, err
	}
	return func(r *run, next func(record) error) stage {
		return stage{push: func(rec record) error {
			if v, err := e(r, rec.columns); err != nil || !v.truth() {
				r.total--
				return err
			}
			return next(rec)
		}}
	}, nil
}

// An arrangeStep sorts, if it has keys, and keeps a window of the records.
type arrangeStep struct {
	keys          []sortKey
	offset, limit int
}

type sortKey struct {
	name       string
	column     int
	descending bool
}

// compare puts missing values last in both directions.
func (k sortKey) compare(a, b record) int {
	x, y := a.columns[k.column], b.columns[k.column]
	if x.kind == KindMissing || y.kind == KindMissing {
		return cmp.Compare(y.kind, x.kind)
	}
	order, _ := compare(x, y)
	if k.descending {
		return -order
	}
	return order
}

func (s arrangeStep) compile(c *compiler) (_ stageFactory, err error) {
	if len(s.keys) == 0 {
		return s.window, nil
	}
	s.keys = slices.Clone(s.keys)
	for i, k := range s.keys {
		if s.keys[i].column, err = c.resolve(k.name); err != nil {
			return nil, err
		}
	}
	return s.sorter, nil
}

func (s arrangeStep) window(_ *run, next func(record) error) stage {
	seen := 0
	return stage{push: func(rec record) error {
		if seen++; seen <= s.offset || seen > s.offset+s.limit {
			return nil
		}
		return next(rec)
	}}
}

func (s arrangeStep) compare(a, b record) int {
	for _, k := range s.keys {
		if order := k.compare(a, b); order != 0 {
			return order
		}
	}
	return 0
}

// sorter keeps at most about twice the records that it will pass on. Equal records stay in their order.
func (s arrangeStep) sorter(r *run, next func(record) error) stage {
	var kept []record
	keep, trimmed := s.offset+s.limit, false
	trim := func() error {
		err := sortStable(r, kept, s.compare)
		if len(kept) > keep {
			for _, rec := range kept[keep:] {
				r.memory -= rec.size()
			}
			kept, trimmed = slices.Delete(kept, keep, len(kept)), true
		}
		return err
	}
	push := func(rec record) error {
		if keep == 0 || trimmed && s.compare(rec, kept[keep-1]) >= 0 {
			return nil
		}
		kept = append(kept, rec)
		if err := r.hold(rec.size()); err != nil || len(kept) < 2*keep {
			return err
		}
		return trim()
	}
	return stage{push, func() error {
		err := trim()
		for i := 0; i < len(kept) && err == nil; i++ {
			rec := kept[i]
			kept[i] = record{}
			r.memory -= rec.size()
			if err = r.spend(len(rec.columns)); err == nil && i >= s.offset {
				err = next(rec)
			}
		}
		return err
	}}
}
