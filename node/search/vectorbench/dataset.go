package main

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
)

const (
	clusterSize = 1000
	factors     = 32 // the intrinsic dimension of a cluster
	noise       = 0.3
)

// generate returns FLOAT32 vectors that resemble embeddings: each lies near one of some centers, varies mostly along
// a few directions that are particular to its cluster, and has a little noise in all dimensions.
func generate(count, clusters int) []byte {
	random := rand.New(rand.NewPCG(1, 2))
	type component struct {
		center, weight float64
		factor         int
	}
	shapes := make([][dim]component, clusters)
	for c := range shapes {
		for i := range dim {
			shapes[c][i] = component{random.NormFloat64(), random.NormFloat64(), random.IntN(factors)}
		}
	}
	data := make([]byte, 0, count*blobSize)
	for range count {
		var latent [factors]float64
		for i := range latent {
			latent[i] = random.NormFloat64()
		}
		for _, c := range &shapes[random.IntN(clusters)] {
			f := c.center + c.weight*latent[c.factor] + noise*random.NormFloat64()
			data = binary.LittleEndian.AppendUint32(data, math.Float32bits(float32(f)))
		}
	}
	return data
}
