package luagen

import (
	"slices"
	"strings"
)

// strayTokens are what a mutation inserts.
var strayTokens = append(strings.Fields(`
	and break do else elseif end false for function if in local nil not or repeat return then true until while goto
	+ - * / % ^ # == ~= <= >= < > = ( ) { } [ ] ; : , . .. ... ~ != @ $ \ ? & | :: // name 1 "text"
	1..2 0x 1e 1e+ 3x 0xg 1.2.3 " ' "\300" "\ [[ [=[ [= ]] --[[ --[==[ --`),
	"\n(", "\n(f)()", "\x00", "\x01", "\x7f", "\xe9", "[[ [[ ]]", "--[[ [[ ]]", "'a\nb'", "[[a\nb]]")

// mutate changes a few tokens, which usually causes a syntax error.
func (g *generator) mutate(code string) string {
	all := tokens(code)
	for range pick(g, 1, 1, 2) {
		at := g.rand.IntN(len(all))
		for at > 0 && strings.TrimSpace(all[at]) == "" {
			at--
		}
		switch g.rand.IntN(8) {
		case 0, 1:
			all[at] = " "
		case 2, 3:
			all[at] = " " + pick(g, strayTokens...) + " "
		case 4, 5:
			all = slices.Insert(all, at, " "+pick(g, strayTokens...)+" ")
		case 6:
			other := g.rand.IntN(len(all))
			all[at], all[other] = all[other], all[at]
		case 7:
			all[at] = all[at][:g.rand.IntN(len(all[at])+1)]
			all = all[:at+1]
		}
	}
	return strings.Join(all, "")
}

// brokenChunk returns a literal with mutated source code. Programs compile it but never run it.
func (g *generator) brokenChunk() string {
	outer, depth, blocks := g.scope, g.depth, g.blocks
	defer func() { g.scope, g.depth, g.blocks = outer, depth, blocks }()
	g.depth, g.blocks = 1, min(blocks, 1)
	return quote(g.mutate(g.layout(g.statement())))
}
