package search_test

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/mem/heapmove"
)

func TestDefragmentationFreesIndexedDocuments(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // each processor allocates from spans of its own
	spanBytes := func() int64 {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return int64(m.HeapInuse)
	}
	// The documents must outweigh the partly filled spans that remain in each size class.
	const docs = 8000
	text := strings.Repeat(strings.Repeat("x", 59)+" ", 36) // long enough for the index to remember its version
	for definition, write := range map[string]func(key string) []string{
		"SCHEMA id TAG text TEXT SORTABLE": func(key string) []string { return []string{"HSET", key, "id", key, "text", text} },
		"ON JSON SCHEMA $.id AS id TAG $.text AS text TEXT": func(key string) []string {
			return []string{"JSON.SET", key, "$", fmt.Sprintf(`{"id":%q,"text":%q}`, key, text)}
		},
	} {
		empty, s := spanBytes(), newShard(t, words(definition))
		s.mover = nil
		for i := range docs {
			s.apply(write(fmt.Sprint("k", i))...)
		}
		order := rand.New(rand.NewPCG(1, 0)).Perm(docs)
		for _, i := range order[docs/4:] {
			s.apply("DEL", fmt.Sprint("k", i))
		}
		before := spanBytes() - empty
		after := before
		for range 5 {
			for m, more := heapmove.New(0), true; more; {
				_, more = s.ks.DefragmentHeap(m, 1000)
			}
			after = spanBytes() - empty
		}
		if t.Logf("%s: %d bytes of data in %d of spans, down from %d", definition, s.ks.HeapUsed(), after, before); after > s.ks.HeapUsed()*3/2 {
			t.Error("the documents take too much memory")
		}
		v := s.open(1)
		for _, i := range order[:100] {
			reply := s.search(v, words(fmt.Sprintf("FT.SEARCH i @id:{k%d} RETURN 1 id", i)))
			if got, want := show(parse(t, reply)), fmt.Sprintf("[1 k%d [id k%[1]d]]", i); got != want {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
	}
}
