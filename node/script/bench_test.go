package script_test

import (
	"testing"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/script"
)

// BenchmarkInterpreter runs scripts that spend their time in the interpreter's loop.
func BenchmarkInterpreter(b *testing.B) {
	for _, c := range []struct{ name, source string }{
		{"arithmetic", `local sum = 0 for i = 1, 10000 do sum = sum + i * 2 - i % 7 + i / 4 end return sum`},
		{"sum", `local sum = 0 for i = 1, 10000 do sum = sum + i end return sum`},
		{"branches", `local n, i = 0, 0 while i < 10000 do i = i + 1 if i % 3 == 0 then n = n + 1 end end return n`},
		{"array", `local t, sum = {}, 0 for i = 1, 1000 do t[i] = i end for i = 1, #t do sum = sum + t[i] end return sum`},
		{"calls", `local function fib(n) if n < 2 then return n end return fib(n - 1) + fib(n - 2) end return fib(18)`},
	} {
		b.Run(c.name, func(b *testing.B) {
			s, err := script.Compile(c.source)
			if err != nil {
				b.Fatal(err)
			}
			in, out := script.New(256<<20), &resp.Writer{Proto: 2}
			for b.Loop() {
				out.B = out.B[:0]
				in.Run(&emptyHost{}, s, nil, nil, out)
			}
			if out.B[0] != ':' {
				b.Errorf("reply %q", out.B)
			}
		})
	}
}
