package command

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/data/jsonpath"
	"github.com/redoubtdb/redoubt/data/keyspace"
)

var (
	wordJSONSET = []byte("JSON.SET")
	wordJSONDEL = []byte("JSON.DEL")
	wordRoot    = []byte("$")
)

// jsonEdit is a write command's work on one key. It is planned and checked in full before it changes anything.
type jsonEdit struct {
	c   *Ctx
	key []byte
	doc *keyspace.JSON // nil if the key does not exist

	path *jsonpath.Path  // nil for an effect that is replayed
	at   jsondoc.Pointer // the location of such an effect

	// rewrite: the log gets the resulting document, which costs less than an effect for each target.
	rewrite bool
	changed bool
}

// editJSON looks a key up and parses a path.
func (c *Ctx) editJSON(key, path []byte) (e *jsonEdit, err error) {
	e = &jsonEdit{c: c, key: key}
	if e.doc, err = c.writeJSON(key); err != nil {
		return nil, err
	}
	var isPointer bool
	switch e.at, isPointer = jsondoc.ParsePointer(path); {
	case isPointer && c.Mode == Replay:
	case c.Mode == Replay:
		err = Error("ERR the path of an effect must be a single location")
	case c.fromValkey():
		e.path, err = jsonpath.ParseValkey(bytes.TrimPrefix(path, valkeyMark))
	default:
		e.path, err = c.parsePath(path)
	}
	return e, err
}

func (e *jsonEdit) isRoot() bool {
	if e.path != nil {
		return e.path.IsRoot()
	}
	return len(e.at) == 0
}

// matches returns what the path selects, in its order.
func (e *jsonEdit) matches() ([]jsonpath.Match, error) {
	if e.doc == nil {
		return nil, errJSONNoKey
	}
	if e.path != nil {
		budget := jsonpath.NewBudget(e.doc.Root())
		return e.path.Locate(e.doc.Root(), &budget)
	}
	if v, ok := e.doc.Root().At(e.at); ok {
		return []jsonpath.Match{{At: e.at, Value: v}}, nil
	}
	return nil, nil
}

func compareMatches(a, b jsonpath.Match) int { return a.At.Compare(b.At) }

// distinct sorts matches by location, and keeps one of each.
func distinct(matches []jsonpath.Match) []jsonpath.Match {
	slices.SortFunc(matches, compareMatches)
	return slices.CompactFunc(matches, func(a, b jsonpath.Match) bool { return compareMatches(a, b) == 0 })
}

// outermost is distinct without the matches inside others.
func outermost(matches []jsonpath.Match) []jsonpath.Match {
	kept := matches[:0]
	for _, m := range distinct(matches) {
		if len(kept) == 0 || !kept[len(kept)-1].At.Contains(m.At) {
			kept = append(kept, m)
		}
	}
	return kept
}

// checkDepth refuses a value that would be nested too deeply at any of the targets.
func checkDepth(targets []jsonpath.Match, depth int) error {
	if slices.ContainsFunc(targets, func(m jsonpath.Match) bool { return len(m.At)+depth > jsondoc.MaxDepth }) {
		return jsondoc.ErrTooDeep
	}
	return nil
}

// checkJSONSize refuses a document of that size. An effect is never refused: the primary has checked its whole command.
func (c *Ctx) checkJSONSize(size int) error {
	if size > jsondoc.MaxSize && c.Mode != Replay {
		return jsondoc.ErrTooLarge
	}
	return nil
}

// rewriteFrom is the size of effects below which the log never gets the whole document instead.
const rewriteFrom = 64 << 10

// planEffects decides how to log an edit whose effects have arguments of that many bytes besides key and path.
func (e *jsonEdit) planEffects(targets []jsonpath.Match, argBytes int) {
	const perEffect, perStep = 24, 4
	size := 0
	for _, m := range targets {
		size += perEffect + len(e.key) + argBytes
		for _, step := range m.At {
			size += perStep + len(step.Name)
		}
	}
	e.rewrite = len(targets) > 1 && size > max(rewriteFrom, e.doc.Root().Size())
}

// effect records the change of one target.
func (e *jsonEdit) effect(name []byte, at jsondoc.Pointer, args ...[]byte) {
	if e.changed = true; e.c.Mode == Primary && !e.rewrite {
		e.c.Effect(append([][]byte{name, e.key, at.Append(nil)}, args...)...)
	}
}

// finish ends an edit that leaves the key in place.
func (e *jsonEdit) finish() {
	if !e.changed {
		return
	}
	if e.rewrite && e.c.Mode == Primary {
		e.c.Effect(wordJSONSET, e.key, wordRoot, e.doc.Root().Append(nil))
	}
	e.c.Changed(e.c.jsonEvents(), e.c.Cmd.Name, e.key)
}

// jsonUpdate is a command that changes each match of a kind, and replies for each.
type jsonUpdate struct {
	kind    jsondoc.Kind // see hasKind
	noMatch Error        // for a legacy path
	// The command adds at most growth bytes to a target, and values nested depth deep. Its effects have argBytes.
	growth, depth, argBytes int
	// check, if not nil, may refuse the command for a target.
	check func(root jsondoc.Value, target jsonpath.Match) error
	// apply changes the target, whose value is v, and returns the reply for it.
	apply func(e *jsonEdit, root jsondoc.Editor, at jsondoc.Pointer, v jsondoc.Value) jsonResult
}

// jsonResult is the outcome for one match. The zero jsonResult is that of a match that was not changed.
type jsonResult struct {
	value jsondoc.Value
	ok    bool
}

func jsonCount(n int) jsonResult { return jsonResult{jsondoc.NewInt(int64(n)), true} }

// hasKind reports whether a command for a kind applies to a value. Float stands for any number, and Null for anything.
func hasKind(v jsondoc.Value, k jsondoc.Kind) bool {
	return k == jsondoc.Null || v.Kind() == k || k == jsondoc.Float && v.IsNumber()
}

// run returns a result for each match. With single, it returns only that of the last match of its kind,
// or the one that valkey-json would.
func (u *jsonUpdate) run(c *Ctx, path []byte, single bool) ([]jsonResult, error) {
	e, err := c.editJSON(c.Args[1], path)
	if err != nil {
		return nil, err
	}
	matches, err := e.matches()
	if err != nil {
		return nil, err
	}
	targets := slices.DeleteFunc(slices.Clone(matches), func(m jsonpath.Match) bool { return !hasKind(m.Value, u.kind) })
	switch {
	case c.valkeyClient():
		if err := u.checkLikeValkey(e, len(matches), len(targets), single); err != nil {
			return nil, err
		}
	case single && len(targets) == 0:
		return nil, u.noMatch
	case single:
		matches = []jsonpath.Match{targets[len(targets)-1]}
	}
	targets = distinct(targets)
	err = cmp.Or(checkDepth(targets, u.depth), c.checkJSONSize(e.doc.Root().Size()+len(targets)*u.growth))
	for i := 0; u.check != nil && err == nil && i < len(targets); i++ {
		err = u.check(e.doc.Root(), targets[i])
	}
	if err != nil {
		return nil, err
	}
	e.planEffects(targets, u.argBytes)
	applied := make([]jsonResult, len(targets))
	e.doc.Change(func(root jsondoc.Editor) {
		for i, m := range slices.Backward(targets) { // inner ones first, while their locations are still right
			v, _ := root.At(m.At)
			applied[i] = u.apply(e, root, m.At, v)
		}
	})
	e.finish()
	results := make([]jsonResult, len(matches))
	for i, m := range matches {
		if n, found := slices.BinarySearchFunc(targets, m, compareMatches); found {
			results[i] = applied[n]
		}
	}
	if single && c.valkeyClient() {
		return []jsonResult{u.pickLikeValkey(results)}, nil
	}
	return results, nil
}

// answer runs the update, and replies with an array of results, or for a legacy path with the last.
func (u *jsonUpdate) answer(c *Ctx, path []byte, reply func(*Ctx, jsondoc.Value)) error {
	legacy := c.isLegacy(path)
	results, err := u.run(c, path, legacy)
	if err == nil {
		c.replyJSONResults(results, legacy, reply)
	}
	return err
}

func (c *Ctx) replyJSONResults(results []jsonResult, single bool, reply func(*Ctx, jsondoc.Value)) {
	if !single {
		c.Out.Array(len(results))
	}
	for i := 0; i < len(results) && !c.Out.Over; i++ {
		if results[i].ok {
			reply(c, results[i].value)
		} else {
			c.Out.Null()
		}
	}
}
