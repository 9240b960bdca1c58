package vector

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/redoubtdb/redoubt/data/search/distance"
)

// A Vector is a validated vector for indexes of one Config. Its components are finite, and for the cosine metric
// it has unit length or is zero. It shares no memory with its source.
type Vector struct{ data []byte }

// FromBlob decodes a hash field: Dim little-endian components.
func (c Config) FromBlob(blob []byte) (Vector, error) {
	if len(blob) != c.BlobSize() {
		return Vector{}, fmt.Errorf("%s with blob size %d (expected size %d)", cannotAdd, len(blob), c.BlobSize())
	}
	return c.prepare(append([]byte(nil), blob...))
}

// Clients match on these parts of Redis's errors.
const (
	cannotAdd    = "Could not add vector"
	invalidQuery = "Error parsing vector similarity query"
)

// FromQuery decodes the blob of a query. It differs from FromBlob in its errors.
func (c Config) FromQuery(blob []byte) (Vector, error) {
	if len(blob) != c.BlobSize() {
		//lint:ignore ST1005 Redis's text
		return Vector{}, fmt.Errorf("%s: query vector blob size (%d) does not match index's expected size (%d).", invalidQuery, len(blob), c.BlobSize())
	}
	v, err := c.FromBlob(blob)
	if err != nil {
		return Vector{}, fmt.Errorf("%s: %w", invalidQuery, err)
	}
	return v, nil
}

// FromNumbers converts the elements of a JSON array.
func (c Config) FromNumbers(numbers []float64) (Vector, error) {
	if len(numbers) != c.Dim {
		return Vector{}, fmt.Errorf("%s of length %d (expected length %d)", cannotAdd, len(numbers), c.Dim)
	}
	data := make([]byte, c.BlobSize())
	for i, f := range numbers {
		c.Type.put(data, i, f)
	}
	return c.prepare(data)
}

// prepare validates data, and normalizes it in place for the cosine metric.
func (c Config) prepare(data []byte) (Vector, error) {
	if c.Type == Float32 && prepareFloat32(data, c.Metric == Cosine) {
		return Vector{data}, nil
	}
	var largest float64
	for i := range c.Dim {
		if f := math.Abs(c.Type.get(data, i)); !(f <= largest) {
			if !(f <= math.MaxFloat64) {
				return Vector{}, fmt.Errorf("vector component %d is not a finite %s number", i, c.Type)
			}
			largest = f
		}
	}
	if c.Metric != Cosine || largest == 0 {
		return Vector{data}, nil
	}
	// A power of two scales exactly, and keeps the squares of extreme FLOAT64 values in range.
	_, exponent := math.Frexp(largest)
	scale := math.Ldexp(1, min(-exponent, 1000))
	var squares float64
	for i := range c.Dim {
		f := c.Type.get(data, i) * scale
		squares += float64(f * f)
	}
	length := math.Sqrt(squares)
	for i := range c.Dim {
		c.Type.put(data, i, c.Type.get(data, i)*scale/length)
	}
	return Vector{data}, nil
}

// prepareFloat32 is the fast path of prepare. It reports false, and leaves data alone, if a component is not finite.
func prepareFloat32(data []byte, normalize bool) bool {
	var squares float64
	for rest := data; len(rest) >= 4; rest = rest[4:] {
		f := float64(math.Float32frombits(binary.LittleEndian.Uint32(rest)))
		squares += float64(f * f)
	}
	if !(squares <= math.MaxFloat64) {
		return false
	}
	if normalize && squares > 0 {
		scale := 1 / math.Sqrt(squares)
		for rest := data; len(rest) >= 4; rest = rest[4:] {
			f := math.Float32frombits(binary.LittleEndian.Uint32(rest))
			binary.LittleEndian.PutUint32(rest, math.Float32bits(float32(float64(f)*scale)))
		}
	}
	return true
}

func (t Type) get(data []byte, i int) float64 {
	switch t {
	case Float32:
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(data[4*i:])))
	case Float64:
		return math.Float64frombits(binary.LittleEndian.Uint64(data[8*i:]))
	case BFloat16:
		return float64(distance.FromBFloat(binary.LittleEndian.Uint16(data[2*i:])))
	}
	return float64(distance.FromHalf(binary.LittleEndian.Uint16(data[2*i:])))
}

func (t Type) put(data []byte, i int, f float64) {
	switch t {
	case Float32:
		binary.LittleEndian.PutUint32(data[4*i:], math.Float32bits(float32(f)))
	case Float64:
		binary.LittleEndian.PutUint64(data[8*i:], math.Float64bits(f))
	case BFloat16:
		binary.LittleEndian.PutUint16(data[2*i:], distance.ToBFloat(float32(f)))
	default:
		binary.LittleEndian.PutUint16(data[2*i:], distance.ToHalf(f))
	}
}

// measure computes the distances of one Config.
type measure struct {
	kernel distance.Kernel
	dot    bool // the kernel returns an inner product
	single bool // distances have 32-bit precision, as in Redis
}

func newMeasure(c Config) measure {
	kernels := [...]distance.Kernels{Float32: distance.Float32, Float64: distance.Float64, Float16: distance.Float16, BFloat16: distance.BFloat16}[c.Type]
	m := measure{kernel: kernels.SquaredL2, single: c.Type != Float64}
	if c.Metric != L2 {
		m.kernel, m.dot = kernels.Dot, true
	}
	return m
}

// distance returns the distance between a and b, and prefetches next. It is never NaN: an inner product that
// overflows in both directions counts as infinitely far.
func (m *measure) distance(a, b, next []byte) float64 {
	d := m.kernel(a, b, next)
	if m.dot {
		d = 1 - d
	}
	if m.single {
		d = float64(float32(d))
	}
	if math.IsNaN(d) {
		return math.Inf(1)
	}
	return d
}
