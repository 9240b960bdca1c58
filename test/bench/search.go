package main

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	ownedDocuments     = 20
	searchDim          = 768
	documentsPerVector = 5 // of the smallest number of documents
)

// runSearch measures secondary indexes on a node with so many documents, and what long searches do to GET.
func (b *bencher) runSearch(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	fmt.Fprint(out, "\n## Search\n\nHashes with one of 100 tags, a number below a million and ten words. Twenty also have the tag `owner`. "+
		"A second index has the tag and a FLAT vector of two dimensions. One JSON document has an indexed line for every 100 hashes. "+
		"For queries, which return ten documents to one client: the median latency in µs, and in parentheses the node's CPU time.\n\n")
	var rows []string
	for _, r := range searchRequests(c.searchQuick) {
		rows = append(rows, "| "+strings.ReplaceAll(r.name, "|", `\|`)+" |")
	}
	rows = append(rows, "| memory of the index per document, bytes |", "| building the index, s |")
	if !c.searchQuick {
		rows = append(rows, "| restart until the first GET, s |", "| restart until the first search, s |")
	}
	header := "| documents |"
	for _, n := range c.search {
		err := b.withServers(h, func() error {
			column, err := b.searchColumn(ctx, startSearchNode(h, c.redoubt), h, n, c.searchQuick)
			for i, cell := range column {
				rows[i] += " " + cell + " |"
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("search in %d documents: %w", n, err)
		}
		header += " " + thousands(float64(n)) + " |"
	}
	fmt.Fprintf(out, "%s\n|---|%s\n%s\n", header, strings.Repeat("--:|", len(c.search)), strings.Join(rows, "\n"))
	if c.searchQuick {
		return nil
	}
	return b.withServers(h, func() error { return b.getAlongsideSearches(ctx, startSearchNode(h, c.redoubt), c.search[0], out) })
}

func startSearchNode(h *testenv.Program, bin string) *server {
	return startRedoubtNodeOn(h, bin, stores.StartEtcd(h, 1, stores.EtcdOptions{}), stores.StartVersityGW(h))
}

// caller is a connection that sends one request at a time.
type caller struct {
	conn net.Conn
	r    *respreply.Reader
}

// dialCaller connects until ctx ends.
func dialCaller(ctx context.Context, addr string) (*caller, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	return &caller{conn, respreply.NewReader(conn)}, nil
}

func byteArgs(args ...string) [][]byte {
	list := make([][]byte, len(args))
	for i, arg := range args {
		list[i] = []byte(arg)
	}
	return list
}

func (c *caller) call(args ...string) (respreply.Reply, error) {
	if _, err := c.conn.Write(appendCommand(nil, args[0], byteArgs(args[1:]...)...)); err != nil {
		return respreply.Reply{}, err
	}
	return readReply(c.r)
}

// awaitDocuments searches an index, which waits until it is built, and checks its size.
func (c *caller) awaitDocuments(index string, n int) error {
	reply, err := c.call("FT.SEARCH", index, "*", "LIMIT", "0", "0")
	if got := reply.At(0).Int(); err == nil && got != int64(n) {
		err = fmt.Errorf("the index %s has %d documents, want %d", index, got, n)
	}
	return err
}

func pourDocuments(ctx context.Context, addr string, n int) error {
	return pour(ctx, addr, n, func(i int) (string, [][]byte) {
		rng := rand.New(rand.NewPCG(uint64(i), 1))
		var text []string
		for range 10 {
			text = append(text, fmt.Sprint("w", int(math.Pow(50_000, rng.Float64())))) // about Zipf's law
		}
		tag := fmt.Sprint("t", rng.IntN(100))
		if i%max(n/ownedDocuments, 1) == 0 {
			tag, text[0], text[1] = tag+",owner", "w1", "w2"
		}
		return "HSET", byteArgs(fmt.Sprint("doc:", i), "tag", tag, "n", strconv.Itoa(rng.IntN(1_000_000)), "text", strings.Join(text, " "),
			"v", planeVector(rng.Float32(), rng.Float32()))
	})
}

var createDocuments = strings.Fields("FT.CREATE docs PREFIX 1 doc: SCHEMA tag TAG n NUMERIC text TEXT")

func (b *bencher) searchColumn(ctx context.Context, s *server, h *testenv.Program, n int, quick bool) (column []string, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	b.say("search: writing %d documents", n)
	c, err := dialCaller(ctx, s.addr)
	if err = errors.Join(err, pourDocuments(ctx, s.addr, n)); err != nil {
		return nil, err
	}
	seconds := func(since time.Time) string { return fmt.Sprintf("%.1f", time.Since(since).Seconds()) }
	began := time.Now()
	if _, err = c.call(createDocuments...); err == nil {
		err = c.awaitDocuments("docs", n)
	}
	built := seconds(began)
	if err == nil {
		err = c.addSideIndexes(n)
	}
	for _, r := range searchRequests(quick) {
		b.say("search: %s", r.name)
		var times histogram
		before, _, cpuErr := s.cpu()
		for began = time.Now(); err == nil && time.Since(began).Seconds() < b.seconds; {
			sent := time.Now()
			err = r.send(c)
			times.add(time.Since(sent))
		}
		after, _, afterErr := s.cpu()
		if err = errors.Join(err, cpuErr, afterErr); err != nil {
			return nil, err
		}
		column = append(column, fmt.Sprintf("%s (%s)", micros(times.quantile(0.5)), micros((after-before)/time.Duration(max(times.count(), 1)))))
	}
	info, err := c.call("FT.INFO", "docs")
	if err != nil {
		return nil, err
	}
	column = append(column, bytesPer(info, "total_index_memory_sz_mb", n), built)
	if quick {
		return column, nil
	}
	for _, index := range []string{"points", "lines"} {
		if _, err := c.call("FT.DROPINDEX", index); err != nil {
			return nil, err
		}
	}

	b.say("search: restarting")
	s.front.Terminate(ready)
	began = time.Now()
	s.front.Restart()
	testenv.Eventually(h, loadBound, "the node serves", func(ctx context.Context) error {
		_, err := do(ctx, s.addr, "GET", "key")
		return err
	})
	column = append(column, seconds(began))
	if c, err = dialCaller(ctx, s.addr); err == nil {
		err = c.awaitDocuments("docs", n)
	}
	return append(column, seconds(began)), err
}

func bytesPer(info respreply.Reply, field string, n int) string {
	megabytes, _ := strconv.ParseFloat(info.Field(field).String(), 64)
	return thousands(megabytes * (1 << 20) / float64(n))
}

// clusteredVector is near one of 100 centers.
func clusteredVector(i int) string {
	center, noise := rand.New(rand.NewPCG(uint64(i%100), 2)), rand.New(rand.NewPCG(uint64(i), 3))
	var blob []byte
	for range searchDim {
		blob = binary.LittleEndian.AppendUint32(blob, math.Float32bits(center.Float32()+noise.Float32()/2))
	}
	return string(blob)
}

// getAlongsideSearches measures GET while another client keeps the node busy with one kind of long work.
func (b *bencher) getAlongsideSearches(ctx context.Context, s *server, n int, out io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	vectors := max(n/documentsPerVector, 1)
	b.say("search: writing %d documents and %d vectors", n, vectors)
	getter, err := dialCaller(ctx, s.addr)
	other, otherErr := dialCaller(ctx, s.addr)
	err = errors.Join(err, otherErr, pourDocuments(ctx, s.addr, n), pour(ctx, s.addr, vectors, func(i int) (string, [][]byte) {
		return "HSET", byteArgs(fmt.Sprint("vec:", i), "v", clusteredVector(i))
	}))
	if err != nil {
		return err
	}
	request := func(args ...string) func() error { return func() error { _, err := other.call(args...); return err } }
	// rebuild indexes everything again.
	rebuild := func(create []string, size int) func() error {
		return func() error {
			_, _ = other.call("FT.DROPINDEX", create[1]) // there is none the first time
			return errors.Join(request(create...)(), other.awaitDocuments(create[1], size))
		}
	}
	createVectors := strings.Fields(fmt.Sprint("FT.CREATE vectors PREFIX 1 vec: SCHEMA v VECTOR HNSW 6 TYPE FLOAT32 DISTANCE_METRIC COSINE DIM ", searchDim))
	knn := func(options string) func() error {
		return request("FT.SEARCH", "vectors", "*=>[KNN 10 @v $q "+options+"]", "NOCONTENT", "PARAMS", "2", "q", clusteredVector(vectors), "DIALECT", "2")
	}
	var info respreply.Reply
	insertion := func() error {
		err := rebuild(createVectors, vectors)()
		for pending := true; err == nil && pending; pending = info.Field("pending_vectors").Int() > 0 {
			time.Sleep(50 * time.Millisecond)
			info, err = other.call("FT.INFO", "vectors")
		}
		return err
	}
	fmt.Fprintf(out, "\nGET about 1,000 times a second, with %s documents and %s vectors of %d dimensions.\n\n", thousands(float64(n)), thousands(float64(vectors)), searchDim)
	fmt.Fprintln(out, "| alongside | ms for each of these | GET p50 ms | GET p99 ms |\n|---|--:|--:|--:|")
	for _, work := range []struct {
		name string
		do   func() error
	}{
		{"nothing", func() error { time.Sleep(10 * time.Millisecond); return nil }},
		{"building the index of documents", rebuild(createDocuments, n)},
		{"text searches", request("FT.SEARCH", "docs", "w1*")},
		{"aggregations", request("FT.AGGREGATE", "docs", "*", "GROUPBY", "1", "@tag", "REDUCE", "AVG", "1", "@n")},
		{"HNSW insertion of all vectors", insertion},
		{"HNSW searches", knn("EF_RUNTIME 100")},
		{"exact vector searches", knn("HYBRID_POLICY ADHOC_BF")},
	} {
		b.say("search: GET alongside %s", work.name)
		gets, each, err := b.getWhile(ctx, getter, work.do)
		if err != nil {
			return fmt.Errorf("GET alongside %s: %w", work.name, err)
		}
		fmt.Fprintf(out, "| %s | %s | %s | %s |\n", work.name, millis(each), millis(gets.P50), millis(gets.P99))
	}
	_, err = fmt.Fprintf(out, "\nThe HNSW index takes %s bytes per vector.\n", bytesPer(info, "total_index_memory_sz_mb", vectors))
	return err
}

// getWhile repeats work for the length of a measurement, at least once, and measures GET until it has ended.
func (b *bencher) getWhile(ctx context.Context, c *caller, work func() error) (gets sample, each time.Duration, err error) {
	errDone := errors.New("the work is done")
	ctx, cancel := context.WithCancelCause(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		var err error
		began, rounds := time.Now(), 0
		for ; err == nil && ctx.Err() == nil && time.Since(began).Seconds() < b.seconds; rounds++ {
			err = work()
		}
		each = time.Since(began) / time.Duration(max(rounds, 1))
		cancel(cmp.Or(err, errDone))
	}()
	get := func(context.Context) error { _, err := c.call("GET", "key"); return err }
	gets, err = paced{clients: []func(context.Context) error{get}, interval: time.Millisecond, length: time.Hour}.run(ctx)
	cancel(err)
	if <-done; errors.Is(err, errDone) {
		err = nil
	}
	return gets, each, err
}
