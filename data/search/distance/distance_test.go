package distance

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"testing"
)

// Small integers make every sum exact, whatever the order of additions. The bytes around each vector are NaNs,
// so a kernel that reads beyond its arguments fails.
func TestKernelsAreExactAtEveryLengthAndAlignment(t *testing.T) {
	for _, c := range []struct {
		size           int
		fast, portable Kernels
		put            func([]byte, float64)
	}{
		{2, BFloat16, portableB16, func(b []byte, f float64) { binary.LittleEndian.PutUint16(b, ToBFloat(float32(f))) }},
		{2, Float16, portable16, func(b []byte, f float64) { binary.LittleEndian.PutUint16(b, ToHalf(f)) }},
		{4, Float32, portable32, func(b []byte, f float64) { binary.LittleEndian.PutUint32(b, math.Float32bits(float32(f))) }},
		{8, Float64, portable64, func(b []byte, f float64) { binary.LittleEndian.PutUint64(b, math.Float64bits(f)) }},
	} {
		random := rand.New(rand.NewPCG(1, 2))
		surrounded := func(offset, size int) []byte {
			buffer := make([]byte, offset+size+128)
			for i := range buffer {
				buffer[i] = 0xff
			}
			return buffer[offset : offset+size]
		}
		dims := []int{768, 1536, 4099}
		for dim := range 200 {
			dims = append(dims, dim)
		}
		for _, dim := range dims {
			for offset := range 32 {
				a, b := surrounded(offset, dim*c.size), surrounded(random.IntN(32), dim*c.size)
				var dot, l2 float64
				for i := range dim {
					x, y := float64(random.IntN(31)-15), float64(random.IntN(31)-15)
					c.put(a[i*c.size:], x)
					c.put(b[i*c.size:], y)
					dot, l2 = dot+x*y, l2+(x-y)*(x-y)
				}
				for name, k := range map[string]Kernels{"fastest": c.fast, "portable": c.portable} {
					if gotDot, gotL2 := k.Dot(a, b, nil), k.SquaredL2(a, b, a); gotDot != dot || gotL2 != l2 {
						t.Fatalf("%s, %d components of %d bytes at offset %d: got %v and %v, want %v and %v", name, dim, c.size, offset, gotDot, gotL2, dot, l2)
					}
				}
			}
		}
	}
}

func TestHalfPrecisionConversion(t *testing.T) {
	ones := make([]byte, 64)
	binary.LittleEndian.PutUint16(ones, 0x3c00)
	for h := range uint16(halfInfinity) {
		f, above := float64(FromHalf(h)), min(float64(FromHalf(h+1)), 0x1p16)
		v := binary.LittleEndian.AppendUint16(make([]byte, 0, 64), h)[:64]
		if got := Float16.Dot(v, ones, nil); got != f {
			t.Fatalf("%#x is %v, but %v to the processor", h, f, got)
		}
		middle := (f + above) / 2
		for value, want := range map[float64]uint16{f: h, math.Nextafter(middle, 0): h, middle: h + h&1, math.Nextafter(middle, above): h + 1} {
			if ToHalf(value) != want || ToHalf(-value) != want|halfSign {
				t.Fatalf("%v rounds to %#x, want %#x", value, ToHalf(value), want)
			}
		}
	}
	if nan := FromHalf(ToHalf(math.NaN())); !math.IsNaN(float64(nan)) || ToHalf(1e300) != halfInfinity || FromHalf(0xc000) != -2 {
		t.Error("wrong conversion of NaN, an overflow or a negative number")
	}
}

func TestBFloatConversion(t *testing.T) {
	for value, want := range map[float32]uint16{
		1: 0x3f80, -2: 0xc000, math.Pi: 0x4049, 257: 0x4380, 257.01: 0x4381, 259: 0x4382, math.MaxFloat32: 0x7f80, math.Float32frombits(0x7fffffff): 0x7fc0,
	} {
		if got := ToBFloat(value); got != want || ToBFloat(FromBFloat(got)) != want {
			t.Errorf("%v rounds to %#x, want %#x", value, got, want)
		}
	}
}
