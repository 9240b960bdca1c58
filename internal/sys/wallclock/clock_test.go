package wallclock

import (
	"testing"
	"time"
)

const hour = time.Hour

// witnesses gives each one's error.
type witnesses map[string]time.Duration

func (w witnesses) readBy(own time.Duration) (all []Reading) {
	for name, by := range w {
		all = append(all, Reading{name, Offset{by - own, by - own}})
	}
	return all
}

func TestVote(t *testing.T) {
	for _, c := range []struct {
		own    time.Duration
		others witnesses
		want   Verdict
	}{
		{hour, nil, NoWitness},
		{Tolerance, witnesses{"b": 0, "c": 0}, Confirmed},
		{Tolerance + 1, witnesses{"b": 0, "c": 0}, Ahead},
		{-hour, witnesses{"b": 0, Bucket: 0}, Behind},
		{hour, witnesses{Bucket: 0}, Disputed},
		{0, witnesses{"b": hour, "c": -hour}, Disputed},
		{0, witnesses{"b": 0, Bucket: hour}, Confirmed},
		{0, witnesses{"b": hour, "c": hour, Bucket: 0}, Confirmed},
		{hour, witnesses{"b": hour, "c": 0, Bucket: 0}, Ahead},
	} {
		if got, _ := Vote(c.others.readBy(c.own)); got != c.want {
			t.Errorf("%v against %v: %v, want %v", c.own, c.others, got, c.want)
		}
	}
	slow := Offset{0, time.Minute}
	if got, _ := Vote([]Reading{{"b", slow}, {"c", slow}}); got != NoWitness {
		t.Errorf("slow answers: %v", got)
	}
}

// machine has a clock that a test sets.
type machine struct {
	*Clock
	t                     *testing.T
	ran, suspended, wrong time.Duration
}

func newMachine(t *testing.T, wrong time.Duration) *machine {
	m := &machine{t: t, wrong: wrong}
	m.Clock = New(func() (time.Time, time.Duration) { return m.trueTime().Add(m.wrong), m.ran }, time.Minute)
	return m
}

func (m *machine) trueTime() time.Time { return time.Unix(1800000000, 0).Add(m.ran + m.suspended) }

func (m *machine) ask(w witnesses) { m.Check(func() []Reading { return w.readBy(m.wrong) }) }

// expect lets 40 seconds pass, and compares the verdict and the errors of Now and Agreed.
func (m *machine) expect(v Verdict, now, agreed time.Duration) {
	m.t.Helper()
	m.ran += 40 * time.Second
	if n, a := m.Now().Sub(m.trueTime()), m.Agreed().Sub(m.trueTime()); m.Verdict() != v || n != now || a != agreed {
		m.t.Errorf("got %v, %v, %v; want %v, %v, %v", m.Verdict(), n, a, v, now, agreed)
	}
}

var right = witnesses{"b": 0, Bucket: 0}

func TestTimeRunsOnAfterWrongStep(t *testing.T) {
	for by, want := range map[time.Duration]Verdict{hour: Ahead, -hour: Behind} {
		for _, w := range []witnesses{right, {Bucket: 0}} {
			m := newMachine(t, 0)
			m.ask(w)
			m.wrong = by
			m.expect(Unchecked, 0, 0)
			for _, answering := range []witnesses{w, nil, nil, nil} {
				m.ask(answering)
				m.expect(want, 0, 0)
			}
			m.wrong = 0
			m.ask(w)
			m.expect(Confirmed, 0, 0)
		}
	}
}

func TestCorrectionAndSuspensionAreFollowed(t *testing.T) {
	m := newMachine(t, hour)
	m.expect(Unchecked, hour, hour)
	m.ask(right)
	m.expect(Ahead, hour, 0)
	m.wrong = 0
	m.expect(Unchecked, hour, 0)
	m.ask(right)
	m.expect(Confirmed, 0, 0)
	m.suspended = hour
	m.expect(Unchecked, -hour, -hour)
	m.ask(right)
	m.expect(Confirmed, 0, 0)
}

func TestStepWithoutWitnessIsBelievedAfterPatience(t *testing.T) {
	m := newMachine(t, 0)
	m.ask(nil)
	m.expect(NoWitness, 0, 0)
	m.wrong = hour
	for range 2 {
		m.ask(nil)
		m.expect(Unchecked, 0, 0)
	}
	m.ask(nil)
	m.expect(NoWitness, hour, hour)
}

func TestStepDuringVoteIsNotConfirmed(t *testing.T) {
	m := newMachine(t, 0)
	m.Check(func() []Reading {
		m.wrong = hour
		return right.readBy(0)
	})
	m.expect(Unchecked, 0, 0)
}

func TestReadingAllocatesNothing(t *testing.T) {
	for _, c := range []*Clock{nil, New(nil, 0)} {
		if n := testing.AllocsPerRun(100, func() { _, _, _ = c.Now(), c.Agreed(), c.Verdict() }); n != 0 {
			t.Errorf("%v allocations", n)
		}
	}
}
