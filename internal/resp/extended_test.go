package resp

import (
	"math"
	"math/rand/v2"
	"strconv"
	"testing"
)

func TestExtendedEqualsBigFloat(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	// Runs of zeros and ones lead to ties and carries.
	word := func() uint64 { return rng.Uint64()>>rng.IntN(64)<<rng.IntN(64) ^ -rng.Uint64N(2) }
	number := func() (fast, slow LongDouble) {
		switch rng.IntN(3) {
		case 0:
			fast.fast = extended{1<<63 | word(), 5 - rng.IntN(140), rng.IntN(2) == 0}
			return fast, LongDouble{f: fast.float()}
		case 1:
			f := math.Ldexp(float64(int64(word())), -rng.IntN(100))
			return ToLongDouble(f), LongDouble{f: newLongDouble().SetFloat64(f)}
		}
		text := "00000000"[rng.IntN(9):] + strconv.FormatUint(rng.Uint64()>>rng.IntN(64), 10)
		if at := rng.IntN(len(text) + 3); at <= len(text) {
			text = text[:at] + "." + text[at:]
		}
		text = "-"[rng.IntN(2):] + text
		fast, _ = ParseLongDouble([]byte(text))
		slow, _ = ParseLongDouble([]byte(text + "e0"))
		return fast, slow
	}
	check := func(fast, slow LongDouble) {
		t.Helper()
		if fast.float().Cmp(slow.f) != 0 || fast.String() != slow.String() {
			t.Fatalf("got %v (%+v), want %v (%s)", fast, fast.fast, slow, slow.f.Text('p', 0))
		}
	}
	for range 100_000 {
		x, slowX := number()
		y, slowY := number()
		check(x, slowX)
		sum, _ := x.Add(y)
		slowSum, _ := slowX.Add(slowY)
		check(sum, slowSum)
		x.fast.negative = !x.fast.negative
		if x.f == nil { // most bits cancel
			sum, _ = sum.Add(x)
			slowSum, _ = slowSum.Add(slowX.Neg())
			check(sum, slowSum)
		}
	}
}
