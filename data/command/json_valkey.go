package command

import (
	"bytes"
	"math"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/data/jsonpath"
)

// valkey-json replicates commands as its clients sent them, and some have other results there. An import rewrites
// the arguments where that is enough. Where the result depends on the document, it marks the path, and the handler
// follows valkey-json. The effects are the usual ones.

// valkeyMark begins a marked path. For clients and for older nodes, that is a syntax error.
var valkeyMark = []byte("(valkey)")

// errValkeyResult makes an import copy the document again. In these cases valkey-json does not do what the command says.
const errValkeyResult Error = "ERR the result of valkey-json cannot be reproduced for a NUL in JSON.STRAPPEND, or for / or ~ in the name of a new member"

// FromValkeyJSON returns commands for Ctx.Foreign that have the result which a write had in valkey-json. It returns
// any other command as it is, and does not change args.
func FromValkeyJSON(args [][]byte) (commands [][][]byte) {
	const prefix = "JSON."
	if len(args) < 2 || len(args[0]) < len(prefix) || !EqualFold(args[0][:len(prefix)], prefix) {
		return [][][]byte{args}
	}
	name := strings.ToUpper(string(args[0][len(prefix):]))
	if name == "MSET" && len(args)%3 == 1 { // each path sees the assignments before it
		for triple := range slices.Chunk(args[1:], 3) {
			commands = append(commands, FromValkeyJSON(append([][]byte{wordJSONSET}, triple...))...)
		}
		return commands
	}
	args = slices.Clone(args)
	if len(args) == 2 || name == "STRAPPEND" && len(args) == 3 {
		args = slices.Insert(args, 2, wordLegacyRoot)
	}
	negative := func(i int) bool { return i < len(args) && bytes.HasPrefix(args[i], []byte("-")) }
	switch {
	case name == "ARRTRIM" && negative(4): // bounds do not count from the end
		args[3], args[4] = decimalArg(math.MaxInt32), decimalArg(0)
	case name == "ARRTRIM" && negative(3):
		args[3] = decimalArg(0)
	}
	differs := name == "CLEAR" || name == "NUMMULTBY" ||
		bytes.ContainsAny(args[2], `*?,\/~`) || bytes.Contains(args[2], []byte("..")) || jsonpath.IsLegacy(args[2]) != jsonpath.IsLegacyInValkey(args[2]) ||
		bytes.ContainsRune(args[2], '[') && bytes.ContainsAny(args[2], ":-")
	if differs || name == "NUMINCRBY" || name == "STRAPPEND" || name == "ARRINSERT" || name == "SET" {
		args[2] = slices.Concat(valkeyMark, args[2])
	}
	return [][][]byte{BeforeRedis8(args)}
}

// likeValkey reports whether a write has the result that it has in valkey-json.
func (c *Ctx) likeValkey() bool { return c.valkeyClient() || c.fromValkey() }

// fromValkey reports whether the command has a marked path.
func (c *Ctx) fromValkey() bool {
	return c.Foreign && len(c.Args) > 2 && bytes.HasPrefix(c.Args[2], valkeyMark)
}

// planValkey is plan for an existing document. A path that ends in a name adds it to every object that lacks it.
func (a *jsonAssignment) planValkey(when jsonCondition) (err error) {
	if a.targets, err = a.matches(); err != nil {
		return err
	}
	updates := len(a.targets) > 0
	if path, name, ok := a.path.SplitName(); ok && !a.path.Recursive() {
		parent := *a.jsonEdit
		parent.path = path
		objects, err := parent.matches()
		if err != nil {
			return err
		}
		for _, m := range objects {
			if _, has := m.Value.Member(name); has || m.Value.Kind() != jsondoc.Object {
				continue
			}
			if a.c.fromValkey() && strings.ContainsAny(name, "/~") {
				return errValkeyResult
			}
			a.targets, a.adds = append(a.targets, jsonpath.Match{At: append(slices.Clip(m.At), jsondoc.Name(name))}), true
		}
	}
	switch {
	case a.c.fromValkey(): // it has succeeded, or it would not have been replicated
	case len(a.targets) == 0:
		a.needless = true
		return valkeyObstacle(a.path, a.doc.Root(), jsonpath.NoParent, jsonpath.NotObject)
	case when == jsonIfAbsent && updates, when == jsonIfPresent && a.adds:
		a.targets = nil
	}
	return checkDepth(a.targets, a.value.Depth())
}

// valkeyClear also empties strings and resets booleans, and a float stays a float.
func valkeyClear(c *Ctx) error {
	path, err := c.optionalPath(c.Args[2:])
	if err != nil {
		return err
	}
	var cleared int64
	u := jsonUpdate{
		apply: func(e *jsonEdit, root jsondoc.Editor, at jsondoc.Pointer, v jsondoc.Value) jsonResult {
			switch {
			case v.Len() == 0 && v.Float() == 0 && !v.Bool() && v.Str() == "":
				return jsonResult{}
			case v.IsContainer():
				v = jsondoc.Empty(v.Kind())
			case v.Kind() == jsondoc.String:
				v = jsondoc.NewString("")
			case v.Kind() == jsondoc.Bool:
				v = jsondoc.NewBool(false)
			case v.Kind() == jsondoc.Float:
				v = jsondoc.NewFloat(0)
			default:
				v = jsondoc.NewInt(0)
			}
			root.Set(at, v)
			e.effect(wordJSONSET, at, v.Append(nil))
			cleared++
			return jsonResult{}
		}}
	if _, err = u.run(c, path, false); err == nil {
		c.Out.Int(cleared)
	}
	return err
}

// calculateLikeValkey uses floats for everything but a sum of integers that does not overflow, and writes a
// whole result without a fraction.
func (op jsonArithmetic) calculateLikeValkey(a, b jsondoc.Value, isSum bool) (jsondoc.Value, error) {
	wholeBelow := float64(1 << 63)
	if isSum {
		if v, err := op.calculate(a, b); err == nil && v.Kind() != jsondoc.Float {
			return v, nil
		}
		wholeBelow = 1 << 53 // the sum is still a float there, so larger ones go on being rounded
	}
	v, err := op.calculate(jsondoc.NewFloat(a.Float()), b)
	if err == errJSONNotFinite && isSum {
		return v, errValkeySumOverflows
	}
	if f := v.Float(); err == nil && f == math.Trunc(f) && f >= -wholeBelow && f < wholeBelow {
		v = jsondoc.NewInt(int64(f))
	}
	return v, err
}
