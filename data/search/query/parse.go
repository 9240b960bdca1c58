package query

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/search/text"
)

// Parse reads a query in one of Redis's dialects. params is nil if the request has no PARAMS.
//
// In dialect 1, adjacent words form one operand and | binds tighter than intersection. From dialect 2
// on, a field, - and ~ apply to one word, and intersection binds tighter than |.
func Parse(query string, params map[string]string, dialect int) (*Query, error) {
	if len(query) > MaxLength {
		return nil, fmt.Errorf("ERR a query may have %d bytes", MaxLength)
	}
	return source{query, params, dialect}.parse(nil)
}

// operators end a word of a query, whatever separates those of the index.
const operators = `(){}[]|@:*"%$=`

func (s source) parse(sep *text.Separators) (*Query, error) {
	p := &parser{scanner: scanner{text: s.text, params: s.params, legacy: s.dialect < 2}, inPhrases: sep}
	if sep != nil {
		p.separators = sep.With(operators)
	}
	q := &Query{Root: Or{}, source: s}
	if p.skipSeparators(); p.at < len(p.text) {
		q.Root = p.expression()
	}
	if p.take("=>") {
		q.KNN = p.knn()
	}
	if p.skipSeparators(); p.at < len(p.text) {
		p.syntaxError()
	}
	if p.deep && height(q.Root) > maxHeight {
		p.fail("ERR only alternatives may be nested more than %d levels deep", maxHeight)
	}
	if p.err != nil {
		return nil, p.err
	}
	return q, nil
}

type parser struct {
	scanner
	fields       []string // that the operand being read is about
	depth, terms int
	deep         bool // depth has exceeded keptDepth
	inPhrases    *text.Separators
}

func (p *parser) countTerms(n int) {
	if p.terms += n; p.terms > MaxTerms {
		p.fail("ERR a query may have %d terms", MaxTerms)
	}
}

func (p *parser) expression() Node {
	if p.legacy {
		return p.intersection(p.atOperand, func() Node { return p.union(p.takeBar, p.unary) })
	}
	return p.union(p.takeBar, func() Node { return p.intersection(p.atOperand, p.unary) })
}

func (p *parser) union(more func() bool, operand func() Node) Node {
	nodes := Or{operand()}
	if inner, ok := nodes[0].(Or); ok && p.deep {
		nodes = inner
	}
	for more() {
		nodes = append(nodes, operand())
	}
	if len(nodes) == 1 {
		return nodes[0]
	}
	return nodes
}

func (p *parser) intersection(more func() bool, operand func() Node) Node {
	nodes := And{operand()}
	for more() {
		nodes = append(nodes, operand())
	}
	if len(nodes) == 1 {
		return nodes[0]
	}
	return nodes
}

func (p *parser) takeBar() bool {
	p.skipSeparators()
	return p.takeAdjacent("|")
}

// takeBarBeforeText consumes a | that a word follows.
func (p *parser) takeBarBeforeText() bool {
	from := p.at
	if p.takeBar() && p.atText() {
		return true
	}
	if p.err == nil {
		p.at = from
	}
	return false
}

func (p *parser) atOperand() bool {
	p.skipSeparators()
	return p.at < len(p.text) && !strings.ContainsRune(")|=", rune(p.next()))
}

// atText reports whether a word, a pattern or a phrase follows.
func (p *parser) atText() bool {
	p.skipSeparators()
	switch p.next() {
	case '"', '\'', '%', '$':
		return true
	case '~':
		return false
	case '-':
		return p.atNegativeNumber()
	case '*':
		return p.beginsWord(strings.TrimPrefix(p.rest()[1:], "$"))
	}
	const missing = "ismissing("
	return p.beginsWord(p.rest()) && !strings.EqualFold(p.rest()[:min(len(missing), len(p.rest()))], missing)
}

func (p *parser) unary() Node {
	p.depth++
	defer func() { p.depth-- }()
	if p.deep = p.deep || p.depth > keptDepth; p.depth > MaxDepth {
		p.fail("ERR a query may be nested %d levels deep", MaxDepth)
		return nil
	}
	p.skipSeparators()
	switch {
	case !p.atNegativeNumber() && p.takeAdjacent("-"):
		return Not{p.unary()}
	case p.takeAdjacent("~"):
		return Optional{p.unary()}
	}
	return p.withAttributes(p.primary())
}

func (p *parser) primary() Node {
	switch {
	case p.atText() && p.legacy:
		return p.intersection(p.atText, p.textOperand)
	case p.atText():
		return p.textOperand()
	case p.takeAdjacent("("):
		n := p.expression()
		p.expect(")")
		return n
	case p.fields == nil && p.takeAdjacent("@"):
		return p.scoped()
	}
	p.countTerms(1)
	switch {
	case p.takeAdjacent("*"):
		return All{}
	case len(p.fields) == 1 && p.takeAdjacent("{"):
		return p.tags(p.fields[0])
	case len(p.fields) == 1 && p.takeAdjacent("["):
		return p.bracket(p.fields[0])
	case p.keyword("ismissing"):
		p.expect("(")
		p.expect("@")
		n := Missing{p.name()}
		p.expect(")")
		return n
	}
	p.syntaxError()
	return nil
}

// maxScope bounds the fields in @a|b|c.
const maxScope = 128

// scoped reads what follows an @.
func (p *parser) scoped() Node {
	fields := []string{p.name()}
	for len(fields) < maxScope && p.takeAdjacent("|") {
		fields = append(fields, p.name())
	}
	if !p.take(":") {
		if len(fields) > 1 {
			p.syntaxError()
		}
		return p.comparison(fields[0])
	}
	p.fields = fields
	defer func() { p.fields = nil }()
	if p.legacy && p.atText() {
		return p.union(p.takeBarBeforeText, p.unary)
	}
	return p.unary()
}

func (p *parser) textOperand() Node {
	p.countTerms(1)
	if c := p.next(); c == '"' || c == '\'' {
		words := slices.Collect(p.inPhrases.Words(p.quoted()))
		p.countTerms(len(words))
		return Phrase{p.fields, words}
	}
	var pattern Pattern
	switch {
	case p.atWildcard():
		pattern = p.wildcard()
	case p.next() == '%':
		pattern = p.fuzzy()
	default:
		leading := p.takeAdjacent("*")
		word := p.term()
		pattern = affix(word, leading, p.takeAdjacent("*"))
	}
	if pattern.Text = text.Fold(pattern.Text); pattern.Text == "" && pattern.Form == Exact {
		return Phrase{Fields: p.fields}
	}
	return Term{p.fields, pattern}
}

// affix is the pattern for a word with a star before or after it.
func affix(word string, leading, trailing bool) Pattern {
	switch {
	case leading && trailing:
		return Pattern{Form: Infix, Text: word}
	case leading:
		return Pattern{Form: Suffix, Text: word}
	case trailing:
		return Pattern{Form: Prefix, Text: word}
	}
	return Pattern{Text: word}
}

func (p *parser) atWildcard() bool { return !p.legacy && strings.HasPrefix(p.rest(), "w'") }

func (p *parser) wildcard() Pattern {
	p.at++
	var pattern string
	if p.takeAdjacent("'") && p.next() == '$' {
		pattern = p.word()
		p.expect("'")
	} else {
		p.at--
		pattern = p.quoted()
	}
	return p.bounded(Pattern{Form: Wildcard, Text: pattern})
}

func (p *parser) fuzzy() Pattern {
	const maxDistance = 3
	pattern := Pattern{Form: Fuzzy}
	for pattern.Distance < maxDistance && p.takeAdjacent("%") {
		pattern.Distance++
	}
	pattern.Text = p.term()
	p.expect(strings.Repeat("%", pattern.Distance))
	return p.bounded(pattern)
}

func (p *parser) bounded(pattern Pattern) Pattern {
	if len(pattern.Text) > maxPattern {
		p.fail("ERR a wildcard or fuzzy pattern may have %d bytes", maxPattern)
	}
	return pattern
}

// tags reads what follows a {.
func (p *parser) tags(field string) Node {
	n := Tags{Field: field}
	for more := true; more; more = p.take("|") {
		p.countTerms(1)
		n.Patterns = append(n.Patterns, p.tag())
	}
	p.expect("}")
	return n
}

func (p *parser) tag() Pattern {
	if p.skipSpace(); p.atWildcard() {
		return p.wildcard()
	}
	leading := p.takeAdjacent("*")
	var tag string
	switch p.next() {
	case '"', '\'':
		tag = text.Unescape(p.quoted())
	case '$':
		tag = p.term()
	default:
		tag = p.bareTag()
	}
	return affix(tag, leading, p.takeAdjacent("*"))
}

// bareTag reads a tag without quotes. Only braces, | and * need an escape in it.
func (p *parser) bareTag() string {
	from, end := p.at, p.at
	for ; p.at < len(p.text) && !strings.ContainsRune("{}|*", rune(p.next())); p.at++ {
		c := p.next()
		if c == '\\' && p.at+1 < len(p.text) {
			p.at++
		}
		if c > ' ' {
			end = p.at + 1
		}
	}
	if end == from {
		p.syntaxError()
	}
	return text.Unescape(p.text[from:end])
}
