package etcdfence

import "testing"

func TestGapEnclosesEveryLoss(t *testing.T) {
	e := newEnv(t)
	s := e.init(Sealed{})
	e.ok(s.RecordGap(e.ctx(), 5, 6))
	first, err := s.Gap(e.ctx())
	e.ok(err)
	e.ok(s.RecordGap(e.ctx(), 8, 9))
	e.ok(s.RecordGap(e.ctx(), 2, 3))

	all, err := s.Gap(e.ctx())
	e.ok(err)
	if all.First != 2 || all.Last != 9 || !all.Found.Equal(first.Found) {
		t.Errorf("%+v has become %+v", first, all)
	}
	e.isErr(s.AcknowledgeGap(e.ctx(), *first), ErrGapChanged)
}

// A later cluster of the same name would begin with the warning.
func TestGapIsNotRecordedWithoutAShard(t *testing.T) {
	e := newEnv(t)
	e.isErr(e.open().RecordGap(e.ctx(), 1, 2), ErrGuard)
}
