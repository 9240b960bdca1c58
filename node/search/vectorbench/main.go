// Command vectorbench compares the vector indexes with hnswlib and faiss: `make bench ARGS="-vectors 100000"`.
//
// Both sides get the same vectors, parameters and queries, run on one thread, and take turns. Times are CPU times of
// the whole process, so Redoubt's include decoding, normalization and garbage collection.
// The peers get normalized vectors. The report goes to standard output.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/data/search/vector"
)

const (
	dim            = 768
	blobSize       = 4 * dim
	m              = 16
	efConstruction = 100
	k              = 10
	targetRecall   = 0.95
	queries        = 300
	rounds         = 5
	buildBatch     = 5000
	replaceBatch   = 100
)

func main() {
	count := flag.Int("vectors", 100_000, "vectors in each index")
	python := flag.String("python", ".tools/vector-peers/bin/python", "a Python with hnswlib and faiss (scripts/vector-peers)")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, *count, *python); err != nil {
		fmt.Fprintln(os.Stderr, "vectorbench:", err)
		os.Exit(1)
	}
}

type benchmark struct {
	ctx         context.Context
	count       int
	data        []byte // the indexed vectors, the queries, and the replacements
	peers       *peers
	flat, graph *vector.Index
	truth       [][]uint32
	ef          int     // with which graph reaches the target
	recall      float64 // at ef
}

func run(ctx context.Context, count int, python string) (err error) {
	if count < clusterSize {
		return fmt.Errorf("-vectors must be at least %d", clusterSize)
	}
	b := &benchmark{ctx: ctx, count: count, data: generate(count+queries+count/2, count/clusterSize)}
	config := vector.Config{Dim: dim, Metric: vector.Cosine, M: m, EFConstruction: efConstruction}
	if b.flat, err = vector.New(config); err != nil {
		return err
	}
	config.Algorithm = vector.HNSW
	if b.graph, err = vector.New(config); err != nil {
		return err
	}
	if b.peers, err = startPeers(ctx, python, b.data[:(count+queries)*blobSize], count); err != nil {
		return err
	}
	defer b.peers.close()
	fmt.Printf("\n## Vector search\n\n%d clustered FLOAT32 vectors of %d dimensions, cosine distance, %d neighbors, M %d, EF_CONSTRUCTION %d. "+
		"Rates are per second of CPU time.\n\n| | Redoubt | hnswlib or faiss | ratio |\n|---|--:|--:|--:|\n", count, dim, k, m, efConstruction)
	for _, step := range []func() error{b.compareFlat, b.compareBuild, b.compareGraph, b.replaceHalf} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func cpuSeconds() float64 {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

func heapBytes() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

func (b *benchmark) decode(i int) (vector.Vector, error) {
	return b.flat.Config().FromBlob(b.data[i*blobSize : (i+1)*blobSize])
}

// add gives each document from from to before to the vector at its ID plus offset, and returns the CPU time.
func (b *benchmark) add(x *vector.Index, from, to, offset int) (float64, error) {
	started := cpuSeconds()
	for id := from; id < to; id++ {
		v, err := b.decode(id + offset)
		if err != nil {
			return 0, err
		}
		x.Set(uint32(id), v)
	}
	err := x.Build(b.ctx)
	return cpuSeconds() - started, err
}

// search runs the queries of a request, each on a view of its own.
func (b *benchmark) search(r request) (s sample, err error) {
	x := b.graph
	if r.Op == "flat" {
		x = b.flat
	}
	started := cpuSeconds()
	for i := r.From; i < r.To; i++ {
		query, err := b.decode(i)
		if err != nil {
			return s, err
		}
		view := x.View()
		results, err := view.KNN(b.ctx, query, k, nil, vector.Options{EFRuntime: r.EF})
		if view.Close(); err != nil {
			return s, err
		}
		var ids []uint32
		for _, result := range results {
			ids = append(ids, result.ID)
		}
		s.IDs = append(s.IDs, ids)
	}
	s.Seconds = cpuSeconds() - started
	return s, nil
}

func (b *benchmark) allQueries(op string, ef int) request {
	return request{op, b.count, b.count + queries, ef}
}

func (b *benchmark) recallOf(s sample) float64 {
	hits := 0
	for i, ids := range s.IDs {
		for _, id := range ids {
			if slices.Contains(b.truth[i], id) {
				hits++
			}
		}
	}
	return float64(hits) / float64(k*len(s.IDs))
}

// compareRates runs a request on each side in turns, and prints the median rates.
func (b *benchmark) compareRates(title string, ours, theirs request) error {
	var ourRates, theirRates []float64
	for range rounds {
		our, err1 := b.search(ours)
		their, err2 := b.peers.do(theirs)
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		ourRates, theirRates = append(ourRates, float64(len(our.IDs))/our.Seconds), append(theirRates, float64(len(their.IDs))/their.Seconds)
	}
	slices.Sort(ourRates)
	slices.Sort(theirRates)
	printRates(title, ourRates[rounds/2], theirRates[rounds/2])
	return nil
}

func printRates(title string, ours, theirs float64) {
	fmt.Printf("| %s | %.0f | %.0f | %.2f |\n", title, ours, theirs, ours/theirs)
}

func (b *benchmark) compareFlat() error {
	before := heapBytes()
	if _, err := b.add(b.flat, 0, b.count, 0); err != nil {
		return err
	}
	fmt.Printf("| FLAT, bytes per vector of %d | %.0f | | |\n", blobSize, (heapBytes()-before)/float64(b.count))
	some := request{Op: "flat", From: b.count, To: b.count + queries/rounds/2}
	exact, err1 := b.search(b.allQueries("flat", 0))
	faiss, err2 := b.peers.do(some)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if b.truth = exact.IDs; b.recallOf(faiss) < 0.99 {
		return fmt.Errorf("FLAT and faiss agree on only %.3f of the neighbors", b.recallOf(faiss))
	}
	return b.compareRates("FLAT, queries (faiss "+faiss.Faiss+")", some, some)
}

func (b *benchmark) compareBuild() error {
	before := heapBytes()
	var ours, theirs float64
	for from := 0; from < b.count; from += buildBatch {
		fmt.Fprintf(os.Stderr, "building: %d of %d\n", from, b.count)
		to := min(from+buildBatch, b.count)
		our, err1 := b.add(b.graph, from, to, 0)
		their, err2 := b.peers.do(request{Op: "add", From: from, To: to})
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		ours, theirs = ours+our, theirs+their.Seconds
	}
	fmt.Printf("| HNSW, bytes per vector of %d | %.0f | | |\n", blobSize, (heapBytes()-before)/float64(b.count))
	printRates("HNSW, insertions", float64(b.count)/ours, float64(b.count)/theirs)
	return nil
}

// tune finds the lowest EF_RUNTIME, in steps of a tenth, with which a side reaches the target.
func (b *benchmark) tune(search func(request) (sample, error)) (ef int, recall float64, err error) {
	for ef = k; ef < 1000; ef += ef / 10 {
		s, err := search(b.allQueries("graph", ef))
		if err != nil {
			return 0, 0, err
		}
		if recall = b.recallOf(s); recall >= targetRecall {
			return ef, recall, nil
		}
	}
	return 0, 0, fmt.Errorf("recall stays at %.3f", recall)
}

func (b *benchmark) compareGraph() (err error) {
	if b.ef, b.recall, err = b.tune(b.search); err != nil {
		return err
	}
	ef, recall, err := b.tune(b.peers.do)
	if err != nil {
		return fmt.Errorf("hnswlib: %w", err)
	}
	fmt.Printf("| HNSW, recall | %.3f at ef %d | %.3f at ef %d | |\n", b.recall, b.ef, recall, ef)
	return b.compareRates("HNSW, queries at that recall", b.allQueries("graph", b.ef), b.allQueries("graph", ef))
}

func (b *benchmark) replaceHalf() error {
	before, half := b.graph.Stats().Allocated, b.count/2
	var seconds float64
	for from := 0; from < half; from += replaceBatch {
		if from%buildBatch == 0 {
			fmt.Fprintf(os.Stderr, "replacing: %d of %d\n", from, half)
		}
		to := min(from+replaceBatch, half)
		_, err1 := b.add(b.flat, from, to, b.count+queries)
		spent, err2 := b.add(b.graph, from, to, b.count+queries)
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		seconds += spent
	}
	exact, err1 := b.search(b.allQueries("flat", 0))
	found, err2 := b.search(b.allQueries("graph", b.ef))
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	b.truth = exact.IDs
	fmt.Printf("| HNSW, replacements | %.0f | | |\n", float64(half)/seconds)
	fmt.Printf("| HNSW, recall after half are replaced | %.3f at ef %d (%+.3f) | | |\n", b.recallOf(found), b.ef, b.recallOf(found)-b.recall)
	fmt.Printf("| HNSW, growth of memory meanwhile | %.1f %% | | |\n", 100*(float64(b.graph.Stats().Allocated)/float64(before)-1))
	return nil
}
