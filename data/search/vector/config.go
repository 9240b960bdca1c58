package vector

import (
	"cmp"
	"fmt"
	"math"
	"strings"
)

// Limits of an index and of its queries.
const (
	MaxDim            = 32768
	MaxM              = 512
	MaxEFConstruction = 4096
	MaxEFRuntime      = 1_000_000
)

// Redis's defaults for HNSW.
const (
	DefaultM              = 16
	DefaultEFConstruction = 200
	DefaultEFRuntime      = 10
	DefaultEpsilon        = 0.01
)

// Algorithm is the way an index finds vectors.
type Algorithm uint8

const (
	Flat Algorithm = iota // exact: compares the query with every vector
	HNSW                  // approximate: follows a hierarchical navigable small world graph
)

// Type is the encoding of a vector's components.
type Type uint8

const (
	Float32 Type = iota
	Float64
	Float16
	BFloat16
)

// Metric defines the distance between two vectors.
type Metric uint8

const (
	L2     Metric = iota // the square of the Euclidean distance
	IP                   // 1 minus the inner product
	Cosine               // 1 minus the cosine of the angle; 1 if either vector is zero
)

var (
	algorithmNames = []string{"FLAT", "HNSW"}
	typeNames      = []string{"FLOAT32", "FLOAT64", "FLOAT16", "BFLOAT16"}
	metricNames    = []string{"L2", "IP", "COSINE"}
)

func (a Algorithm) String() string { return algorithmNames[a] }
func (t Type) String() string      { return typeNames[t] }
func (m Metric) String() string    { return metricNames[m] }

// ParseAlgorithm returns the algorithm with a name, in any case.
func ParseAlgorithm(name string) (Algorithm, error) {
	return parseName[Algorithm]("vector algorithm", algorithmNames, name)
}

// ParseType returns the type with a name, in any case.
func ParseType(name string) (Type, error) { return parseName[Type]("vector type", typeNames, name) }

// ParseMetric returns the metric with a name, in any case.
func ParseMetric(name string) (Metric, error) {
	return parseName[Metric]("distance metric", metricNames, name)
}

func parseName[T ~uint8](what string, names []string, name string) (T, error) {
	for i, known := range names {
		if strings.EqualFold(name, known) {
			return T(i), nil
		}
	}
	return 0, fmt.Errorf("%s `%.64s` is not supported: use one of %s", what, name, strings.Join(names, ", "))
}

// Size returns the bytes of one component.
func (t Type) Size() int { return [...]int{Float32: 4, Float64: 8, Float16: 2, BFloat16: 2}[t] }

// Config describes an index. The fields from M on apply to HNSW, and zero selects their defaults.
type Config struct {
	Algorithm Algorithm
	Type      Type
	Dim       int
	Metric    Metric

	M              int     // links per node on each upper layer; the bottom layer has up to twice as many
	EFConstruction int     // candidates considered for the links of a new node
	EFRuntime      int     // candidates considered by a KNN query
	Epsilon        float64 // how far a range query explores beyond its radius, as a fraction of the radius
}

// WithDefaults returns c with the defaults in place of zeros.
func (c Config) WithDefaults() Config {
	c.M = cmp.Or(c.M, DefaultM)
	c.EFConstruction = cmp.Or(c.EFConstruction, DefaultEFConstruction)
	c.EFRuntime = cmp.Or(c.EFRuntime, DefaultEFRuntime)
	c.Epsilon = cmp.Or(c.Epsilon, DefaultEpsilon)
	return c
}

// Validate returns an error that names the first parameter outside its limits.
func (c Config) Validate() error {
	c = c.WithDefaults()
	return cmp.Or(
		checkRange("the algorithm", int(c.Algorithm), 0, len(algorithmNames)-1),
		checkRange("TYPE", int(c.Type), 0, len(typeNames)-1),
		checkRange("DISTANCE_METRIC", int(c.Metric), 0, len(metricNames)-1),
		checkRange("DIM", c.Dim, 1, MaxDim),
		checkRange("M", c.M, 2, MaxM),
		checkRange("EF_CONSTRUCTION", c.EFConstruction, 1, MaxEFConstruction),
		checkRange("EF_RUNTIME", c.EFRuntime, 1, MaxEFRuntime),
		checkEpsilon(c.Epsilon),
	)
}

func checkRange(name string, value, lowest, highest int) error {
	if value < lowest || value > highest {
		return fmt.Errorf("%s must be between %d and %d, got %d", name, lowest, highest, value)
	}
	return nil
}

func checkEpsilon(epsilon float64) error {
	if !(epsilon > 0) || math.IsInf(epsilon, 0) {
		return fmt.Errorf("EPSILON must be a positive number, got %v", epsilon)
	}
	return nil
}

// BlobSize returns the bytes of one vector.
func (c Config) BlobSize() int { return c.Dim * c.Type.Size() }
