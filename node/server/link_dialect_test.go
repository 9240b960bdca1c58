package server

import (
	"strings"
	"testing"
)

// The next primary has the other dialect. The references follow replies and effects whose number and length depend on it.
func TestRepeatedRepliesKeepTheirDialect(t *testing.T) {
	const size = 5000
	for valkey, trimmed := range map[bool]string{false: "*1 :0", true: "*1 :6"} {
		s := leadLinks(t)
		s.engine.Dialect.Valkey.Store(valkey)
		r := linkTo(s)
		r.ask(withValues("HELLO 3;FT.CREATE i ON JSON SCHEMA $[0] AS n NUMERIC;JSON.SET a $ [0,1,2,3,4,5,6];JSON.SET b $ [1];EXPIRE b 1000;SET k @1;HSET h f @2", size))
		want := r.lose("JSON.ARRTRIM a $ -1 5;JSON.TYPE a;FT._LIST;HGETALL h;" +
			"MULTI;JSON.SET b $ [2];FT.SEARCH i * SORTBY n;GET k;JSON.NUMINCRBY b $[0] 1;APPEND k x;HGETALL h;DEL h;EXEC")
		if !strings.HasPrefix(want, trimmed) || strings.Contains(want, "total_results") == valkey || strings.Count(want, "%1 $1 f") != 2 {
			t.Fatalf("valkey %v: %q", valkey, strings.ReplaceAll(want, withValues("@", size), "@"))
		}
		if logged := s.engine.Health.RecordBytes.Load(); logged >= size {
			t.Errorf("valkey %v: %d bytes are logged", valkey, logged)
		}
		const data = "JSON.MGET a b $;PEXPIRETIME b;STRLEN k"
		before := linkTo(s).ask(data)
		next := s.promoteReplica()
		next.engine.Dialect.Valkey.Store(!valkey)
		r.resumeAt(next)
		r.want(r.replies(), want)
		r.want(r.ask(data), before)
	}
}
