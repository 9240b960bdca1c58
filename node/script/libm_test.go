package script

import (
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Powers and logarithms have the bits that they have in Redis. Where C's library does not round
// correctly, which is rare except for log10, they differ in the last one.
func TestPowersAndLogarithmsEqualRedis(t *testing.T) {
	redis := commandtest.Dial(t, testenv.Redis8.Start(t).Addr)
	const samples = 2000
	for expression, mostOff := range map[string]int{
		"10 ^ (i % 600 - 300)": 20, "x ^ (i % 41 - 20)": 20, "x ^ y": 20, "(1 + x / 1e4) ^ (i * 3)": 20, "(-x) ^ (i % 7)": 20,
		"math.exp(y * 10)": 20, "math.log(x)": 20, "math.log(1 + y / 1e6)": 20,
		"math.log10(10 ^ (i % 23))": 0, "math.log10(x)": samples / 4,
	} {
		source := `math.randomseed(1) local out = {} for i = 1, ` + strconv.Itoa(samples) + ` do
			local x, y = math.random() * 100, math.random() * 40 - 20 out[i] = string.format("%.17g", ` + expression + `) end
			return table.concat(out, " ")`
		got, want := strings.Fields(run(t, New(testMemory), &fakeHost{}, source))[1:], strings.Fields(string(redis.Do("EVAL", source, "0")))[1:]
		if len(got) != samples || len(want) != samples {
			t.Fatalf("%s: %.100q and %.100q", expression, got, want)
		}
		off := 0
		for i := range got {
			if got[i] == want[i] {
				continue
			}
			off++
			if ratio := parseFloat(got[i]) / parseFloat(want[i]); !(ratio > 1-5e-16 && ratio < 1+5e-16) {
				t.Errorf("%s: %s, want %s", expression, got[i], want[i])
			}
		}
		if t.Logf("%s: %d differ", expression, off); off > mostOff {
			t.Errorf("%s: %d of %d results differ in the last bit", expression, off, samples)
		}
	}
}
