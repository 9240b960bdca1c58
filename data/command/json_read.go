package command

import (
	"cmp"
	"slices"

	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/data/jsonpath"
	"github.com/redoubtdb/redoubt/data/keyspace"
)

// jsonBytesPerStep is how many bytes of a match a command may read for one step of its budget.
const jsonBytesPerStep = 8

// selectJSON returns the matches of a path. With whole, the command reads all of each, and the budget pays for that.
func (c *Ctx) selectJSON(path []byte, root jsondoc.Value, budget *jsonpath.Budget, whole bool) ([]jsondoc.Value, error) {
	p, err := c.parsePath(path)
	if err != nil {
		return nil, err
	}
	return matchJSON(p, root, budget, whole)
}

func matchJSON(p *jsonpath.Path, root jsondoc.Value, budget *jsonpath.Budget, whole bool) ([]jsondoc.Value, error) {
	matches, err := p.SelectWithin(nil, root, budget)
	for i := 0; whole && err == nil && i < len(matches); i++ {
		if !budget.Spend(matches[i].Size() / jsonBytesPerStep) {
			err = jsonpath.ErrTooComplex
		}
	}
	return matches, err
}

// jsonGetOptions are the arguments of JSON.GET after the key.
type jsonGetOptions struct {
	paths  [][]byte
	format jsondoc.Format
	as     jsonReply
}

func (o *jsonGetOptions) parse(c *Ctx) (err error) {
	for args := c.Args[2:]; len(args) > 0 && err == nil; args = args[1:] {
		var setting *string
		switch {
		case EqualFold(args[0], "INDENT"):
			setting = &o.format.Indent
		case EqualFold(args[0], "NEWLINE"):
			setting = &o.format.Newline
		case EqualFold(args[0], "SPACE"):
			setting = &o.format.Space
		case EqualFold(args[0], "NOESCAPE"):
			continue
		case !EqualFold(args[0], "FORMAT"):
			o.paths = append(o.paths, args[0])
			continue
		}
		if args = args[1:]; len(args) == 0 {
			return wrongArity(c.Cmd)
		}
		if setting != nil {
			*setting = string(args[0])
		} else {
			o.as, err = c.parseJSONReply(args[0], "STRING")
		}
	}
	if len(o.paths) == 0 {
		o.paths = [][]byte{wordLegacyRoot}
	}
	return err
}

func jsonGet(c *Ctx) error {
	doc, err := c.readJSON(c.Args[1])
	if doc != nil && c.replyPlainPath(doc.Root()) {
		return nil
	}
	var o jsonGetOptions
	if err := cmp.Or(o.parse(c), err); err != nil {
		return err
	}
	if doc == nil {
		c.Out.Null()
		return nil
	}
	budget, legacy := jsonpath.NewBudget(doc.Root()), true
	matches := make([][]jsondoc.Value, len(o.paths))
	for i, path := range o.paths {
		if matches[i], err = c.selectJSON(path, doc.Root(), &budget, true); err != nil {
			return err
		}
		legacy = legacy && c.isLegacy(path)
	}
	switch unmatched := slices.IndexFunc(matches, func(values []jsondoc.Value) bool { return len(values) == 0 }); {
	case o.as != jsonAsText:
		c.Out.Array(len(matches))
		for _, values := range matches {
			c.Out.Array(len(values))
			for _, v := range values {
				c.replyJSON(v, o.as, &o.format)
			}
		}
	case legacy && unmatched >= 0:
		return cmp.Or(c.legacyObstacle(o.paths[unmatched], doc.Root()), error(errJSONNoPath))
	case len(matches) == 1:
		c.replyJSONMatches(&o.format, matches[0], legacy)
	default:
		c.replyJSONText(&o.format, func(dst []byte) []byte { return o.appendByPath(dst, matches, legacy) })
	}
	return nil
}

// replyPlainPath is JSON.GET without allocations, for the root or one path of plain names. It reports whether it has replied.
func (c *Ctx) replyPlainPath(root jsondoc.Value) bool {
	path := wordLegacyRoot
	if len(c.Args) > 2 {
		path = c.Args[2]
	}
	if len(c.Args) > 3 || len(path) == 0 || path[0] != '.' && jsonpath.IsLegacy(path) { // a bare name may be an option, and $name depends on the dialect
		return false
	}
	v, ok := jsonpath.Lookup(path, root)
	if ok {
		c.replyJSONMatches(&jsondoc.Format{}, []jsondoc.Value{v}, jsonpath.IsLegacy(path))
	}
	return ok
}

// appendByPath appends an object with a member for each distinct path.
func (o *jsonGetOptions) appendByPath(dst []byte, matches [][]jsondoc.Value, legacy bool) []byte {
	list, seen := o.format.Begin(jsondoc.Object, 0), map[string]bool{}
	for i := 0; i < len(matches) && !o.format.Exceeded(dst); i++ {
		if path := string(o.paths[i]); !seen[path] {
			seen[path] = true
			dst = appendJSONMatches(list.Next(dst, path), &o.format, matches[i], legacy, 1)
		}
	}
	return list.End(dst)
}

func jsonMGet(c *Ctx) error {
	keys := c.Args[1 : len(c.Args)-1]
	path, err := c.parsePath(c.Args[len(c.Args)-1])
	if err != nil {
		return err
	}
	docs, budget := make([]*keyspace.JSON, len(keys)), jsonpath.NewBudget(jsondoc.Value{})
	matches := map[*keyspace.JSON][]jsondoc.Value{}
	for i, key := range keys {
		doc, err := c.readJSON(key)
		if err != nil && c.valkeyClient() { // otherwise, another type counts as missing
			return err
		}
		if _, seen := matches[doc]; doc != nil && !seen {
			budget.Extend(doc.Root())
			if matches[doc], err = matchJSON(path, doc.Root(), &budget, true); err != nil {
				return err
			}
		}
		docs[i] = doc
	}
	c.Out.Array(len(keys))
	for i := 0; i < len(docs) && !c.Out.Over; i++ {
		if values := matches[docs[i]]; docs[i] == nil || path.Legacy() && len(values) == 0 {
			c.Out.Null()
		} else {
			c.replyJSONMatches(&jsondoc.Format{}, values, path.Legacy())
		}
	}
	return nil
}

// jsonQuery is a command that replies for each match of a JSONPath, and for the first match of a legacy path.
// An empty error stands for a null reply.
type jsonQuery struct {
	// kind is what reply applies to; Null: anything. Another match gets a null, or with a legacy path wrongKind.
	kind      jsondoc.Kind
	wrongKind Error
	// noKey and noLegacyKey are the errors for a missing key, and noMatch that for a legacy path without a match.
	noKey, noLegacyKey, noMatch Error
	whole                       bool // see selectJSON
	reply                       func(*Ctx, jsondoc.Value)
}

// run takes a key and an optional path.
func (q *jsonQuery) run(c *Ctx) error { return q.runOn(c, c.Args[1:]) }

// debug is run for a subcommand of JSON.DEBUG.
func (q *jsonQuery) debug(c *Ctx) error { return q.runOn(c, c.Args[2:]) }

func (q *jsonQuery) runOn(c *Ctx, args [][]byte) error {
	path, err := c.optionalPath(args[1:])
	if err != nil {
		return err
	}
	doc, err := c.readJSON(args[0])
	if err != nil {
		return err
	}
	return q.answer(c, doc, path)
}

func (q *jsonQuery) answer(c *Ctx, doc *keyspace.JSON, path []byte) error {
	legacy := jsonpath.IsLegacy(path)
	switch {
	case c.valkeyClient():
		return q.answerLikeValkey(c, doc, path)
	case doc == nil && legacy:
		return c.nullOr(q.noLegacyKey)
	case doc == nil:
		return c.nullOr(q.noKey)
	}
	budget := jsonpath.NewBudget(doc.Root())
	matches, err := c.selectJSON(path, doc.Root(), &budget, q.whole)
	switch {
	case err != nil:
		return err
	case !legacy:
		c.Out.Array(len(matches))
	case len(matches) == 0:
		return c.nullOr(q.noMatch)
	case !hasKind(matches[0], q.kind):
		return q.wrongKind
	default:
		matches = matches[:1]
	}
	for i := 0; i < len(matches) && !c.Out.Over; i++ {
		if hasKind(matches[i], q.kind) {
			q.reply(c, matches[i])
		} else {
			c.Out.Null()
		}
	}
	return nil
}

func (c *Ctx) nullOr(err Error) error {
	if err != "" {
		return err
	}
	c.Out.Null()
	return nil
}

func replyJSONLen(c *Ctx, v jsondoc.Value) { c.Out.Int(int64(v.Len())) }

var (
	jsonStrLen = &jsonQuery{kind: jsondoc.String, wrongKind: errJSONExpected(jsondoc.String), noKey: errJSONNoKey, noMatch: errJSONNoPath,
		reply: func(c *Ctx, v jsondoc.Value) { c.Out.Int(int64(len(v.Str()))) }}
	jsonArrLen  = &jsonQuery{kind: jsondoc.Array, wrongKind: errJSONNoArray, noKey: errJSONNoKey, noMatch: errJSONNoPath, reply: replyJSONLen}
	jsonObjLen  = &jsonQuery{kind: jsondoc.Object, wrongKind: errJSONExpected(jsondoc.Object), noKey: errJSONNoObject, reply: replyJSONLen}
	jsonObjKeys = &jsonQuery{kind: jsondoc.Object, wrongKind: errJSONNoObject, noKey: errJSONNoKey, whole: true,
		reply: func(c *Ctx, v jsondoc.Value) {
			c.Out.Array(v.Len())
			for name := range v.Members() {
				c.Out.BulkString(name)
			}
		}}
)

func jsonResp(c *Ctx) error {
	return (&jsonQuery{noMatch: errJSONNoPath, whole: true, reply: (*Ctx).replyJSONResp}).run(c)
}

func jsonType(c *Ctx) error {
	if c.valkeyClient() {
		return (&jsonQuery{reply: func(c *Ctx, v jsondoc.Value) { c.Out.SimpleString(v.Kind().String()) }}).run(c)
	}
	start := len(c.Out.B)
	if c.Out.Proto >= 3 {
		c.Out.Array(1)
	}
	err := (&jsonQuery{reply: func(c *Ctx, v jsondoc.Value) { c.Out.BulkString(v.Kind().String()) }}).run(c)
	if err != nil {
		c.Out.B = c.Out.B[:start]
	}
	return err
}

func jsonDebugMemory(c *Ctx) error {
	path, err := c.optionalPath(c.Args[3:])
	if err != nil {
		return err
	}
	switch doc, err := c.readJSON(c.Args[2]); {
	case err != nil:
		return err
	case doc != nil, c.valkeyClient():
		const valueSize = 16 // of a jsondoc.Value itself
		q := jsonQuery{noMatch: errJSONNoPath, reply: func(c *Ctx, v jsondoc.Value) { c.Out.Int(int64(valueSize + v.Memory())) }}
		return q.answer(c, doc, path)
	case jsonpath.IsLegacy(path):
		c.Out.Int(0)
	default:
		c.Out.Array(0)
	}
	return nil
}

var (
	jsonDebugFields = &jsonQuery{noMatch: errJSONNoPath, whole: true, reply: func(c *Ctx, v jsondoc.Value) {
		count, _ := measureJSON(v)
		if !v.IsContainer() {
			count = 1
		}
		c.Out.Int(count)
	}}
	jsonDebugDepth = &jsonQuery{whole: true, reply: func(c *Ctx, v jsondoc.Value) {
		_, depth := measureJSON(v)
		c.Out.Int(depth)
	}}
)

// measureJSON returns the number of values inside v, and the most steps that lead to one.
func measureJSON(v jsondoc.Value) (count, depth int64) {
	for _, child := range v.Children() {
		n, d := measureJSON(child)
		count, depth = count+n+1, max(depth, d+1)
	}
	return count, depth
}

func jsonArrIndex(c *Ctx) error {
	if len(c.Args) > 6 {
		return wrongArity(c.Cmd)
	}
	var start, end int64
	if err := c.jsonInts(4, &start, &end); err != nil {
		return err
	}
	wanted, err := jsondoc.Parse(c.Args[3])
	if err != nil {
		return err
	}
	doc, err := c.readJSON(c.Args[1])
	if err != nil {
		return err
	}
	q := jsonQuery{kind: jsondoc.Array, wrongKind: errJSONExpected(jsondoc.Array), whole: true,
		noKey: errJSONNoPath, noLegacyKey: errJSONNoPath, noMatch: errJSONNoPath,
		reply: func(c *Ctx, v jsondoc.Value) { c.Out.Int(int64(c.indexOfJSON(v, wanted, start, end))) }}
	return q.answer(c, doc, c.Args[2])
}

// indexOfJSON searches an array from start up to end, where 0 is its end. It returns -1 if the value is not there.
func (c *Ctx) indexOfJSON(array, wanted jsondoc.Value, start, end int64) int {
	n := int64(array.Len())
	first, equal := nearestElement(start, array.Len()), jsondoc.Equal
	if c.valkeyClient() { // bounds do not count from the end, and 2 equals 2.0
		if first, equal = int(max(start, 0)), jsondoc.Equivalent; end == 0 || end == -1 {
			end = n
		}
	} else if end <= 0 {
		end += n
	}
	for i := first; int64(i) < min(end, n); i++ {
		if element, _ := array.Index(i); equal(element, wanted) {
			return i
		}
	}
	return -1
}

// nearestElement turns an index that may count from the end into the position of the nearest of n elements, or 0 if there is none.
func nearestElement(i int64, n int) int {
	if i < 0 {
		i += int64(n)
	}
	return int(max(min(i, int64(n)-1), 0))
}
