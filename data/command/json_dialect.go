package command

import (
	"cmp"
	"errors"
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/data/jsonpath"
	"github.com/redoubtdb/redoubt/data/keyspace"
)

// With Ctx.Valkey, a client gets the replies and errors of valkey-json. Its writes have the same results as those of an
// import from there (json_valkey.go), and the usual effects.

func (c *Ctx) valkeyClient() bool { return c.Valkey && !c.timeless() }

func (c *Ctx) parsePath(path []byte) (*jsonpath.Path, error) {
	if c.valkeyClient() {
		return jsonpath.ParseValkey(path)
	}
	return jsonpath.Parse(path)
}

// isLegacy reports whether a path gets one reply instead of one for each match.
func (c *Ctx) isLegacy(path []byte) bool {
	if c.valkeyClient() {
		return jsonpath.IsLegacyInValkey(path)
	}
	return jsonpath.IsLegacy(path) && !c.fromValkey()
}

func (c *Ctx) jsonEvents() EventClass {
	if c.valkeyClient() {
		return EventGeneric
	}
	return EventModule
}

const errValkeySumOverflows Error = "OVERFLOW Addition would overflow"

// valkeyErrors replace those of RedisJSON.
var valkeyErrors = map[Error]Error{
	ErrSyntax:                       "SYNTAXERR Command syntax error",
	errJSONNotRoot:                  "SYNTAXERR A new Valkey key's path must be root",
	errJSONNoKey:                    "NONEXISTENT Document key does not exist",
	errJSONNoPath:                   "NONEXISTENT JSON path does not exist",
	errJSONWrongType:                "WRONGTYPE Not a JSON document key",
	errJSONNotInteger:               "WRONGTYPE Value is not an integer",
	errJSONOperand:                  "WRONGTYPE Value is not a number",
	errJSONExpected(jsondoc.String): "WRONGTYPE Value is not a string",
	errJSONOutOfBounds:              "OUTOFBOUNDARIES Array index is out of bounds",
	errJSONNotFinite:                "OVERFLOW Multiplication would overflow",
}

// valkeyError is jsonError in the words of valkey-json.
func valkeyError(err error) Error {
	switch {
	case errors.As(err, new(jsondoc.SyntaxError)):
		return "SYNTAXERR Failed to parse JSON string due to syntax error"
	case errors.As(err, new(*jsonpath.SyntaxError)):
		return "SYNTAXERR Invalid JSON path"
	case errors.Is(err, jsondoc.ErrTooLarge):
		return "LIMIT Document size limit is exceeded"
	case errors.Is(err, jsondoc.ErrTooDeep):
		return "LIMIT Document path nesting limit is exceeded"
	case errors.Is(err, jsonpath.ErrTooLong):
		return "LIMIT Query string size limit is exceeded"
	}
	reply := jsonError(err)
	return cmp.Or(valkeyErrors[reply], reply)
}

func errValkeyExpected(kind jsondoc.Kind) Error {
	names := [...]Error{jsondoc.Bool: "a bool", jsondoc.Float: "a number", jsondoc.String: "a string", jsondoc.Array: "an array", jsondoc.Object: "an object"}
	return "WRONGTYPE JSON element is not " + names[kind]
}

// valkeyObstacle returns the error for a path without a match, or nil. The obstacles to names count only if they are listed.
func valkeyObstacle(path *jsonpath.Path, root jsondoc.Value, toNames ...jsonpath.Obstacle) error {
	switch o := path.Obstacle(root); {
	case o == jsonpath.NotArray:
		return errValkeyExpected(jsondoc.Array)
	case o == jsonpath.OutOfBounds:
		return errJSONOutOfBounds
	case o == jsonpath.NotContainer && !path.Legacy():
		return Error("ERR Invalid use of wildcard")
	case !slices.Contains(toNames, o):
		return nil
	case o == jsonpath.NotObject:
		return Error("ERROR Cannot insert a member into a non-object value")
	}
	return errJSONNoPath
}

// legacyObstacle is valkeyObstacle for a read with a legacy path. RedisJSON has no such errors.
func (c *Ctx) legacyObstacle(text []byte, root jsondoc.Value) error {
	if !c.valkeyClient() {
		return nil
	}
	path, err := c.parsePath(text)
	if err != nil {
		return err
	}
	return valkeyObstacle(path, root)
}

// answerLikeValkey replies for a legacy path with the first match of the right kind.
func (q *jsonQuery) answerLikeValkey(c *Ctx, doc *keyspace.JSON, path []byte) error {
	switch {
	case doc == nil && q.noLegacyKey != "":
		return errJSONNoKey
	case doc == nil:
		c.Out.Null()
		return nil
	}
	budget, listsNames := jsonpath.NewBudget(doc.Root()), c.Cmd.Name == "json.objkeys"
	matches, err := c.selectJSON(path, doc.Root(), &budget, q.whole)
	switch first := slices.IndexFunc(matches, func(v jsondoc.Value) bool { return hasKind(v, q.kind) }); {
	case err != nil:
		return err
	case !c.isLegacy(path):
		c.Out.Array(len(matches))
	case len(matches) == 0:
		if err := c.legacyObstacle(path, doc.Root()); err != nil || !listsNames && c.Cmd.Name != "json.type" {
			return cmp.Or(err, error(errJSONNoPath))
		}
		c.Out.Null()
	case first < 0:
		return errValkeyExpected(q.kind)
	default:
		if listsNames { // it prefers an object that has any
			first = max(first, slices.IndexFunc(matches, func(v jsondoc.Value) bool { return hasKind(v, q.kind) && v.Len() > 0 }))
		}
		matches = matches[first : first+1]
	}
	for i := 0; i < len(matches) && !c.Out.Over; i++ {
		switch {
		case hasKind(matches[i], q.kind):
			q.reply(c, matches[i])
		case listsNames:
			c.Out.Array(0)
		default:
			c.Out.Null()
		}
	}
	return nil
}

// checkLikeValkey may refuse an update whose path has so many matches, and so many of the right kind.
func (u *jsonUpdate) checkLikeValkey(e *jsonEdit, matches, targets int, single bool) error {
	switch {
	case matches == 0 && single:
		return cmp.Or(valkeyObstacle(e.path, e.doc.Root()), error(errJSONNoPath))
	case matches == 0 && u.kind != jsondoc.Bool: // JSON.TOGGLE is as lenient as a read
		return valkeyObstacle(e.path, e.doc.Root())
	case targets == 0 && single:
		return errValkeyExpected(u.kind)
	}
	return nil
}

// pickLikeValkey returns the reply for a legacy path: the last result for numbers and strings, and otherwise the first.
func (u *jsonUpdate) pickLikeValkey(results []jsonResult) (picked jsonResult) {
	for _, r := range results {
		if r.ok && (!picked.ok || u.kind == jsondoc.Float || u.kind == jsondoc.String) {
			picked = r
		}
	}
	return picked
}

// valkeyNumbers returns the reply to arithmetic, in which floats have 17 digits.
func valkeyNumbers(results []jsonResult, single bool) []byte {
	text := []byte{'['}
	for i, r := range results {
		if i > 0 {
			text = append(text, ',')
		}
		if r.value.Kind() == jsondoc.Float {
			text = strconv.AppendFloat(text, r.value.Float(), 'g', 17, 64)
		} else {
			text = r.value.Append(text)
		}
	}
	if single {
		return text[1:]
	}
	return append(text, ']')
}

// planInTurn plans again those assignments of a JSON.MSET that follow another to the same key. Each path sees the
// assignments before it, and is skipped if they have put an obstacle in its way. It works on copies, so that an error
// changes nothing.
func (c *Ctx) planInTurn(all []*jsonAssignment) error {
	previous, copies := map[string]*jsonAssignment{}, map[string]jsondoc.Value{}
	for _, a := range all {
		key := string(a.key)
		before := previous[key]
		if previous[key] = a; before == nil {
			continue
		}
		root, copied := copies[key]
		if !copied && !before.isRoot() {
			root = before.doc.Root().Clone()
		}
		for _, m := range before.targets {
			jsondoc.Editor{Value: &root}.Set(m.At, before.value.Clone())
		}
		copies[key], a.doc, a.adds, a.needless = root, c.KS.NewJSON(root), false, false
		if err := a.plan(jsonAlways); err != nil && !a.needless {
			return err
		}
		a.targets = outermost(a.targets)
		added, replaced := a.sizes()
		if err := c.checkJSONSize(a.size() + added - replaced); err != nil {
			return err
		}
	}
	return nil
}
