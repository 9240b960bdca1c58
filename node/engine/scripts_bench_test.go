package engine_test

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/scriptset"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// BenchmarkEvalSHA runs a script of three small commands.
func BenchmarkEvalSHA(b *testing.B) {
	const source = `redis.call("SET", KEYS[1], ARGV[1]) redis.call("EXPIRE", KEYS[1], 100) return redis.call("GET", KEYS[1])`
	e, _, c := primary()
	out, evalsha := &resp.Writer{}, [][]byte{[]byte("EVALSHA"), []byte(scriptset.Sum([]byte(source)))}
	args := [][]byte{[]byte("EVAL"), []byte(source), []byte("1"), []byte("k"), []byte("v")}
	e.Lock()
	defer e.Unlock()
	batch := e.Begin(time.Now())
	defer batch.Answered()
	for b.Loop() {
		out.B = out.B[:0]
		if _, err := e.Run(c, out, args); err != nil {
			b.Fatal(err)
		}
		copy(args, evalsha)
	}
	if string(out.B) != "$1\r\nv\r\n" {
		b.Errorf("%q", out.B)
	}
}
