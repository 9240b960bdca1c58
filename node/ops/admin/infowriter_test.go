package admin

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestInfoWriterEqualsFmt(t *testing.T) {
	rng := rand.New(rand.NewPCG(testenv.Seed(t, 1), 0))
	for range 5000 {
		n := rng.Uint64() >> rng.IntN(65)
		f := []float64{float64(int64(n)) / 1000, float64(n%8000) / 8, math.Float64frombits(rng.Uint64()), math.Inf(1)}[rng.IntN(4)]
		cpu := unix.NsecToTimeval(int64(n >> 2))

		var w infoWriter
		w.field("unsigned", n)
		w.field("signed", int32(n))
		w.field("text", "a b")
		w.detail("role", engine.Primary)
		w.decimal("decimal", f)
		w.percent("percent", f)
		w.seconds("seconds", cpu)
		w.always("-1", "a", "b")

		want := fmt.Sprintf("unsigned:%d\r\nsigned:%d\r\ntext:a b\r\nrole:%v\r\ndecimal:%.2f\r\npercent:%.2f%%\r\nseconds:%d.%06d\r\na:-1\r\nb:-1\r\n",
			n, int32(n), engine.Primary, f, f, cpu.Sec, cpu.Usec)
		if string(w.text) != want {
			t.Fatalf("got %q, want %q", w.text, want)
		}
	}
}

func TestInfoWriterAllocatesNothing(t *testing.T) {
	var w infoWriter
	allocations := testing.AllocsPerRun(100, func() {
		n := rand.Int64()
		w.text = w.text[:0]
		w.field("number", n)
		w.human("size", uint64(n))
		w.always("0", "a", "b")
	})
	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}

func TestHuman(t *testing.T) {
	for n, want := range map[uint64]string{0: "0B", 1023: "1023B", 1024: "1.00K", 3 << 19: "1.50M", 1 << 30: "1.00G", 1 << 50: "1024.00T"} {
		if got := Human(n); got != want {
			t.Errorf("%d is %s, want %s", n, got, want)
		}
	}
}
