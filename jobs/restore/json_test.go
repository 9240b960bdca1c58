package restore

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"
)

// A small document is restored from its dump, and one beyond proto-max-bulk-len in pieces.
func TestDocuments(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		fill := []string{`JSON.SET small $ {"b":1,"a":[1.5]}`, "JSON.NUMINCRBY small $..* 1", `JSON.SET large $ {"list":[]}`, "EXPIRE large 1000"}
		for range 40 {
			var text strings.Builder
			for text.Len() < 50<<10 {
				text.WriteString(rand.Text())
			}
			fill = append(fill, fmt.Sprintf(`JSON.ARRAPPEND large $.list "%s"`, &text))
		}
		s.do(fill...)
		all := func(uint64, int) bool { return true }
		want := replay(t, s.entries(), all).Digest()
		s.do("FLUSHALL", "JSON.SET small $ 0")
		_, err := s.leader().Do(t.Context(), "CONFIG", "SET", "proto-max-bulk-len", "1mb")
		s.must(err)
		result, err := s.plan(Request{BeforeFlush: true, Mode: Exact}).Apply(t.Context(), nil)
		if err != nil || result.Created != 1 || result.Overwritten != 1 || replay(t, s.entries(), all).Digest() != want {
			t.Errorf("the data differs: %+v, %v", result, err)
		}
	})
}
