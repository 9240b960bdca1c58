package command

import (
	"bytes"
	"slices"

	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/data/jsonpath"
)

var (
	wordJSONMERGE = []byte("JSON.MERGE")
	wordJSONCLEAR = []byte("JSON.CLEAR")
)

// jsonCondition is NX or XX.
type jsonCondition uint8

const (
	jsonAlways jsonCondition = iota
	jsonIfAbsent
	jsonIfPresent
)

// jsonSetOptions reads the options of JSON.SET or JSON.MERGE, which has no conditions.
func (c *Ctx) jsonSetOptions(conditions bool) (when jsonCondition, err error) {
	for o := c.Options(4); o.Next(); {
		switch {
		case conditions && when == jsonAlways && o.Is("NX"):
			when = jsonIfAbsent
		case conditions && when == jsonAlways && o.Is("XX"):
			when = jsonIfPresent
		case o.Is("FPHA"):
			return 0, Error("ERR FPHA is not supported: floats are stored with 64 bits")
		case o.Is("FORMAT") && o.Value():
			if format := string(c.Args[o.Pos]); format != "JSON" && format != "STRING" {
				return 0, Error("ERR wrong format: only JSON and STRING are supported")
			}
		default:
			return 0, ErrSyntax
		}
	}
	return when, nil
}

// jsonAssignment is a value and the places where it goes.
type jsonAssignment struct {
	*jsonEdit
	text     []byte
	value    jsondoc.Value
	targets  []jsonpath.Match // distinct; none if the condition fails or the parent is missing
	adds     bool             // the target is a new member, or a new document
	needless bool             // it has no targets, and succeeds as in valkey-json
}

// plan finds the targets: the path's matches, or else the member that it names.
func (a *jsonAssignment) plan(when jsonCondition) (err error) {
	switch {
	case a.doc == nil && when == jsonIfPresent && (a.isRoot() || !a.c.valkeyClient()):
		return nil
	case a.doc == nil && !a.isRoot():
		return errJSONNotRoot
	case a.doc == nil:
		a.targets, a.adds = []jsonpath.Match{{}}, true
		return nil
	case a.c.likeValkey() && a.c.Cmd.Name != "json.merge": // which valkey-json lacks
		return a.planValkey(when)
	case when == jsonIfAbsent && a.path != nil && !a.path.Static():
		return errJSONNotStatic
	}
	matches, err := a.matches()
	switch {
	case err != nil:
		return err
	case len(matches) > 0 && when != jsonIfAbsent:
		a.targets = distinct(matches)
	case len(matches) == 0 && when != jsonIfPresent:
		a.targets, err = a.newMember()
		a.adds = true
	}
	if len(a.targets) > 0 && len(a.targets[len(a.targets)-1].At) > 0 {
		return checkDepth(a.targets, a.value.Depth())
	}
	return err
}

// newMember returns the location of a path without a match, if its parent is an object.
func (a *jsonAssignment) newMember() ([]jsonpath.Match, error) {
	const errIndex Error = "ERR array index out of range"
	parent, name := *a.jsonEdit, ""
	switch last, endsInName := len(a.at)-1, false; {
	case a.path == nil && a.at[last].IsName():
		parent.at, name = a.at[:last], a.at[last].Name
	case a.path == nil:
		return nil, errIndex
	case !a.path.Static():
		return nil, errJSONNotStatic
	default:
		if parent.path, name, endsInName = a.path.SplitName(); !endsInName {
			return nil, errIndex
		}
	}
	found, err := parent.matches()
	if len(found) == 0 || found[0].Value.Kind() != jsondoc.Object {
		return nil, err
	}
	return []jsonpath.Match{{At: append(slices.Clip(found[0].At), jsondoc.Name(name))}}, nil
}

// sizes returns how much the assignment puts into the document, and how much it overwrites.
func (a *jsonAssignment) sizes() (added, replaced int) {
	if added = len(a.targets) * a.value.Size(); a.adds {
		return added + nameSizes(a.targets), 0
	}
	for _, m := range a.targets {
		replaced += m.Value.Size()
	}
	return added, replaced
}

// nameSizes is what the names of those targets that are members add to a document.
func nameSizes(targets []jsonpath.Match) (size int) {
	for _, m := range targets {
		if last := len(m.At) - 1; last >= 0 && m.At[last].IsName() {
			size += jsondoc.NameSize(m.At[last].Name)
		}
	}
	return size
}

// size is that of the document, or 0 if there is none.
func (e *jsonEdit) size() int {
	if e.doc == nil {
		return 0
	}
	return e.doc.Root().Size()
}

// assign sets the targets, of which none is inside another. It skips those whose place an earlier assignment of
// JSON.MSET has removed.
func (a *jsonAssignment) assign() {
	if len(a.targets) == 0 {
		return
	}
	if a.doc == nil {
		// Only a document that enters the keyspace as a small container is stored inline.
		a.doc = a.c.KS.NewJSON(jsondoc.Empty(jsondoc.Object))
		a.c.db().SetObject(a.key, a.doc)
	}
	a.planEffects(a.targets, len(a.text))
	a.doc.Change(func(root jsondoc.Editor) {
		for i, m := range a.targets {
			switch {
			case !hasPlace(*root.Value, m.At):
				continue
			case i == len(a.targets)-1:
				root.Set(m.At, a.value)
			default:
				root.Set(m.At, a.value.Clone())
			}
			a.effect(wordJSONSET, m.At, a.text)
		}
	})
	a.finish()
	if a.c.likeValkey() && a.isRoot() && a.c.Cmd.Name != "json.merge" { // valkey-json replaces the key
		a.c.persistKey(a.key)
	}
}

// hasPlace reports whether a location exists or is a new member of an object.
func hasPlace(root jsondoc.Value, at jsondoc.Pointer) bool {
	if last := len(at) - 1; last >= 0 && at[last].IsName() {
		parent, _ := root.At(at[:last])
		return parent.Kind() == jsondoc.Object
	}
	_, ok := root.At(at)
	return ok
}

// planJSON plans the assignment of JSON.SET or JSON.MERGE.
func (c *Ctx) planJSON(conditions bool) (*jsonAssignment, error) {
	when, err := c.jsonSetOptions(conditions)
	if err != nil {
		return nil, err
	}
	a := &jsonAssignment{text: c.Args[3]}
	if a.jsonEdit, err = c.editJSON(c.Args[1], c.Args[2]); err != nil {
		return nil, err
	}
	if a.value, err = c.valueArgument(); err != nil {
		return nil, err
	}
	return a, a.plan(when)
}

func (c *Ctx) okOrNull(ok bool) {
	if ok {
		c.Out.OK()
	} else {
		c.Out.Null()
	}
}

func jsonSet(c *Ctx) error {
	a, err := c.planJSON(true)
	if err != nil {
		return err
	}
	return a.set()
}

func (a *jsonAssignment) set() error {
	a.targets = outermost(a.targets)
	added, replaced := a.sizes()
	if err := a.c.checkJSONSize(a.size() + added - replaced); err != nil {
		return err
	}
	a.assign()
	a.c.okOrNull(len(a.targets) > 0 || a.needless)
	return nil
}

// jsonMSet evaluates every path on the documents as they were before the command, as RedisJSON does.
func jsonMSet(c *Ctx) (err error) {
	if len(c.Args)%3 != 1 {
		return wrongArity(c.Cmd)
	}
	var all []*jsonAssignment
	sizes := map[string]int{} // upper bounds, after the assignments so far
	for args := range slices.Chunk(c.Args[1:], 3) {
		a := &jsonAssignment{text: args[2]}
		if a.jsonEdit, err = c.editJSON(args[0], args[1]); err != nil {
			return err
		}
		if a.value, err = jsondoc.Parse(a.text); err != nil {
			return err
		}
		if err := a.plan(jsonAlways); err != nil {
			return err
		}
		a.targets = outermost(a.targets)
		added, replaced := a.sizes()
		size, again := sizes[string(a.key)]
		if !again || a.isRoot() {
			size = a.size() - replaced
		} else if !a.adds { // an earlier assignment may remove the members that this one sets
			added += nameSizes(a.targets)
		}
		if err := c.checkJSONSize(size + added); err != nil {
			return err
		}
		all, sizes[string(a.key)] = append(all, a), size+added
	}
	if c.valkeyClient() && len(sizes) < len(all) {
		if err := c.planInTurn(all); err != nil {
			return err
		}
	}
	for _, a := range all {
		ref, _ := c.db().Lookup(a.key) // an earlier assignment may have created it
		a.doc = ref.JSON()
		a.assign()
	}
	c.Out.OK()
	return nil
}

func jsonMerge(c *Ctx) error {
	a, err := c.planJSON(false)
	if err != nil {
		return err
	}
	if a.adds || a.value.Kind() != jsondoc.Object { // RedisJSON keeps the nulls of a patch that it adds
		return a.set()
	}
	added, _ := a.sizes()
	if err := c.checkJSONSize(a.size() + added); err != nil {
		return err
	}
	a.planEffects(a.targets, len(a.text))
	a.doc.Change(func(root jsondoc.Editor) {
		for _, m := range a.targets {
			if _, ok := root.At(m.At); ok { // the merge of an outer target may have removed it
				root.Merge(m.At, a.value)
				a.effect(wordJSONMERGE, m.At, a.text)
			}
		}
	})
	a.finish()
	c.Out.OK()
	return nil
}

// editOptionalPath is editJSON of a command that takes a key and an optional path.
func (c *Ctx) editOptionalPath(args [][]byte) (*jsonEdit, error) {
	path, err := c.optionalPath(args[2:])
	if err != nil {
		return nil, err
	}
	return c.editJSON(c.Args[1], path)
}

// wordKEEPROOT is an option of JSON.DEL that only an import may use.
var wordKEEPROOT = []byte("KEEPROOT")

// BeforeRedis8 gives a command of Valkey or an older Redis the meaning that it had there, for Ctx.Foreign: their
// JSON.DEL keeps a key whose root it leaves empty. It does not change args.
func BeforeRedis8(args [][]byte) [][]byte {
	if len(args) == 3 && (EqualFold(args[0], "JSON.DEL") || EqualFold(args[0], "JSON.FORGET")) {
		return append(slices.Clip(args), wordKEEPROOT)
	}
	return args
}

// jsonDel also deletes a key whose root it leaves empty, as RedisJSON does since Redis 8.
func jsonDel(c *Ctx) error {
	args := c.Args
	keepRoot := c.Foreign && len(args) == 4 && bytes.Equal(args[3], wordKEEPROOT)
	if keepRoot {
		args = args[:3]
	}
	keepRoot = keepRoot || c.valkeyClient()
	e, err := c.editOptionalPath(args)
	if err != nil {
		return err
	}
	var targets []jsonpath.Match
	if e.doc != nil {
		if targets, err = e.matches(); err != nil {
			return err
		}
	}
	if c.likeValkey() && !e.isRoot() { // a filter can match the root there, which then stays
		targets = slices.DeleteFunc(targets, func(m jsonpath.Match) bool { return len(m.At) == 0 })
	}
	if c.valkeyClient() && e.doc != nil && len(targets) == 0 {
		if err := valkeyObstacle(e.path, e.doc.Root(), jsonpath.NotObject); err != nil {
			return err
		}
	}
	targets = distinct(targets)
	deleted := len(targets) // valkey-json also counts those inside others
	if targets = outermost(targets); !c.valkeyClient() {
		deleted = len(targets)
	}
	if deleted > 0 {
		if !e.isRoot() {
			e.delete(targets, keepRoot)
		}
		if e.isRoot() || e.doc.Root().Len() == 0 && !keepRoot {
			if e.isRoot() || e.rewrite {
				c.Effect(wordJSONDEL, e.key, wordRoot)
			}
			c.db().Delete(e.key)
		} else if e.rewrite {
			c.Effect(wordJSONSET, e.key, wordRoot, e.doc.Root().Append(nil))
		}
		c.Changed(c.jsonEvents(), "json.del", e.key)
	}
	c.Out.Int(int64(deleted))
	return nil
}

// rewriteMoves is how many elements a replica may have to move for single deletions before the log gets the whole
// document instead. Without it, replaying the deletion of half an array would take quadratic time.
const rewriteMoves = 1 << 22

// delete removes sorted targets, of which none is inside another, with one pass over each parent.
func (e *jsonEdit) delete(targets []jsonpath.Match, keepRoot bool) {
	parentOf := func(m jsonpath.Match) jsondoc.Pointer { return m.At[:len(m.At)-1] }
	// Children before their parents, so that each location is still right, and siblings together.
	slices.SortStableFunc(targets, func(a, b jsonpath.Match) int { return parentOf(a).Compare(parentOf(b)) })
	slices.Reverse(targets)
	e.planEffects(targets, 0)
	moves := 0
	e.doc.Change(func(root jsondoc.Editor) {
		for rest := targets; len(rest) > 0; {
			at := parentOf(rest[0])
			parent, _ := root.At(at)
			var steps []jsondoc.Step
			for ; len(rest) > 0 && slices.Equal(parentOf(rest[0]), at); rest = rest[1:] {
				step := rest[0].At[len(at)]
				if steps = append(steps, step); !step.IsName() {
					moves += parent.Len() - len(steps) - step.Index
				}
			}
			root.Delete(at, steps...)
		}
	})
	e.rewrite = e.rewrite || moves > max(rewriteMoves, 16*e.size()) || keepRoot && e.doc.Root().Len() == 0
	for _, m := range targets {
		e.effect(wordJSONDEL, m.At)
	}
}

func jsonClear(c *Ctx) error {
	if c.likeValkey() {
		return valkeyClear(c)
	}
	e, err := c.editOptionalPath(c.Args)
	if err != nil {
		return err
	}
	targets, err := e.matches()
	if err != nil {
		return err
	}
	targets = outermost(slices.DeleteFunc(targets, func(m jsonpath.Match) bool { return m.Value.Len() == 0 && m.Value.Float() == 0 }))
	e.planEffects(targets, 0)
	e.doc.Change(func(root jsondoc.Editor) {
		for _, m := range targets {
			if m.Value.IsNumber() {
				root.Set(m.At, jsondoc.NewInt(0))
			} else {
				root.Set(m.At, jsondoc.Empty(m.Value.Kind()))
			}
			e.effect(wordJSONCLEAR, m.At)
		}
	})
	e.finish()
	c.Out.Int(int64(len(targets)))
	return nil
}
