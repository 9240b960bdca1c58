package luagen

import (
	_ "embed"
	"fmt"
	"math/rand/v2"
	"strings"
)

// prelude defines the functions that programs call, and one variable of each kind.
//
//go:embed prelude.lua
var prelude string

// generator holds the state of one program.
type generator struct {
	rand   *rand.Rand
	scope  scope
	depth  int // how much deeper expressions may nest
	blocks int // how much deeper blocks may nest
	faults int // how many of 1000 operands have a type that probably raises an error
	names  int // the number of unique names so far
}

// Program returns the program of a seed. It needs no keys and no arguments.
func Program(seed uint64) string {
	g := &generator{rand: rand.New(rand.NewPCG(seed, 0x6c7561)), scope: preludeScope()}
	switch n := g.rand.IntN(100); {
	case n < 10:
		return "do return 'compiled' end\n" + g.mutate(g.layout(g.sections(1)))
	case n < 18:
		return prelude + g.layout(g.sections(1)+g.unguarded())
	default:
		return prelude + g.layout(g.sections(g.between(2, 5))+"collectgarbage('restart')\nreturn trace\n")
	}
}

// sections returns n pieces of code that each run under pcall.
func (g *generator) sections(n int) string {
	var b strings.Builder
	for id := range n {
		g.depth, g.blocks, g.faults = g.between(1, 3), g.between(1, 3), pick(g, 0, 0, 5, 30)
		body := g.function(signature{result: anything, variadic: g.chance(40)}, func() string {
			if g.chance(30) {
				return g.repeat(3, 8, "", g.libraryCall)
			}
			return g.manyConstants() + g.repeat(1, 3, "", g.local) + g.repeat(2, 6, "", g.statement) + g.emitLocals()
		})
		fmt.Fprintf(&b, "section(%d, function%s, 1, 2.5, '3')\n", id, body)
	}
	return b.String()
}

// unguarded returns the end of a program that probably raises an error, or returns values of any
// type for the conversion to a reply.
func (g *generator) unguarded() string {
	g.depth, g.blocks, g.faults = 2, 1, 100
	return "collectgarbage('restart')\n" + g.expand(pick(g,
		"$fault", "$fault", "local function fail()\n$fault\nend\nfail()",
		"error($message)", "error($message, $level)", "error($numlit)", "error({err = $message})", "error({code = 1})", "error()",
		"coroutine.wrap(function()\n$fault\nend)()",
		"return $reply", "return {$reply, $reply, $reply}",
	)) + "\n"
}

// manyConstants occasionally fills a function's constant table, so that later constants do not fit
// in an operand.
func (g *generator) manyConstants() string {
	if !g.chance(2) {
		return ""
	}
	n := 1000
	return "local _ = {" + g.repeat(240, 260, ",", func() string { n++; return fmt.Sprint(n) }) + "}\n"
}

func (g *generator) chance(percent int) bool { return g.rand.IntN(100) < percent }

func (g *generator) between(low, high int) int { return low + g.rand.IntN(high-low+1) }

func pick[T any](g *generator, choices ...T) T { return choices[g.rand.IntN(len(choices))] }

// repeat joins between low and high results of part.
func (g *generator) repeat(low, high int, separator string, part func() string) string {
	parts := make([]string, g.between(low, high))
	for i := range parts {
		parts[i] = part()
	}
	return strings.Join(parts, separator)
}
