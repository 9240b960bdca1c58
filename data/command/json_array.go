package command

import (
	"strconv"

	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/data/jsonpath"
)

var (
	wordJSONARRAPPEND = []byte("JSON.ARRAPPEND")
	wordJSONARRINSERT = []byte("JSON.ARRINSERT")
	wordJSONARRPOP    = []byte("JSON.ARRPOP")
	wordJSONARRTRIM   = []byte("JSON.ARRTRIM")
)

func decimalArg(n int) []byte { return strconv.AppendInt(nil, int64(n), 10) }

func jsonArrAppend(c *Ctx) error {
	if len(c.Args) < 4 {
		return wrongArity(c.Cmd)
	}
	return c.insertJSON(c.Args[3:], func(n int) int64 { return int64(n) })
}

func jsonArrInsert(c *Ctx) error {
	var index int64
	if err := c.jsonInts(3, &index); err != nil {
		return err
	}
	return c.insertJSON(c.Args[4:], func(n int) int64 {
		if index < 0 && n == 0 && c.likeValkey() {
			return 0
		}
		if index < 0 {
			return index + int64(n)
		}
		return index
	})
}

// insertJSON inserts values into each array, at a position that depends on its length.
func (c *Ctx) insertJSON(texts [][]byte, position func(n int) int64) (err error) {
	u := jsonUpdate{kind: jsondoc.Array, noMatch: errJSONNoArray}
	values := make([]jsondoc.Value, len(texts))
	for i, text := range texts {
		if values[i], err = jsondoc.Parse(text); err != nil {
			return err
		}
		u.growth, u.argBytes, u.depth = u.growth+values[i].Size(), u.argBytes+len(text)+1, max(u.depth, 1+values[i].Depth())
	}
	u.check = func(_ jsondoc.Value, array jsonpath.Match) error {
		if i := position(array.Value.Len()); i < 0 || i > int64(array.Value.Len()) {
			return errJSONOutOfBounds
		}
		return nil
	}
	u.apply = func(e *jsonEdit, root jsondoc.Editor, at jsondoc.Pointer, array jsondoc.Value) jsonResult {
		n, copies := array.Len(), make([]jsondoc.Value, len(values))
		for i, v := range values {
			copies[i] = v.Clone()
		}
		i := int(position(n))
		if root.Splice(at, i, i, copies...); c.Cmd.Name == "json.arrappend" {
			e.effect(wordJSONARRAPPEND, at, texts...)
		} else {
			e.effect(wordJSONARRINSERT, at, append([][]byte{decimalArg(i)}, texts...)...)
		}
		return jsonCount(n + len(values))
	}
	return u.answer(c, c.Args[2], (*Ctx).replyJSONScalar)
}

func jsonArrPop(c *Ctx) (err error) {
	next, as, path, index := 2, jsonAsText, wordLegacyRoot, int64(-1)
	if len(c.Args) > 3 && EqualFold(c.Args[2], "FORMAT") {
		if as, err = c.parseJSONReply(c.Args[3], "STRINGS"); err != nil {
			return err
		}
		next = 4
	}
	if len(c.Args) > next {
		path = c.Args[next]
	}
	switch {
	case len(c.Args) > next+2:
		return wrongArity(c.Cmd)
	case as != jsonAsText && c.isLegacy(path):
		return Error("ERR Legacy paths are supported only with FORMAT STRINGS")
	}
	if err := c.jsonInts(next+1, &index); err != nil {
		return err
	}
	u := jsonUpdate{kind: jsondoc.Array, noMatch: errJSONNoArray,
		apply: func(e *jsonEdit, root jsondoc.Editor, at jsondoc.Pointer, array jsondoc.Value) jsonResult {
			i := nearestElement(index, array.Len())
			element, ok := array.Index(i)
			if ok {
				root.Splice(at, i, i+1)
				e.effect(wordJSONARRPOP, at, decimalArg(i))
			}
			return jsonResult{element, ok}
		}}
	return u.answer(c, path, func(c *Ctx, v jsondoc.Value) { c.replyJSON(v, as, &jsondoc.Format{}) })
}

func jsonArrTrim(c *Ctx) error {
	var start, stop int64
	if err := c.jsonInts(3, &start, &stop); err != nil {
		return err
	}
	u := jsonUpdate{kind: jsondoc.Array, noMatch: errJSONNoArray,
		apply: func(e *jsonEdit, root jsondoc.Editor, at jsondoc.Pointer, array jsondoc.Value) jsonResult {
			n := array.Len()
			first, last := nearestElement(start, n), nearestElement(stop, n)
			if c.valkeyClient() { // bounds do not count from the end
				first, last = int(max(start, 0)), int(min(stop, int64(n)-1))
			}
			if n == 0 || start >= int64(n) || first > last {
				first, last = 1, 0
				root.Set(at, jsondoc.Empty(jsondoc.Array))
			} else {
				root.Splice(at, last+1, n)
				root.Splice(at, 0, first)
			}
			e.effect(wordJSONARRTRIM, at, decimalArg(first), decimalArg(last))
			return jsonCount(last - first + 1)
		}}
	return u.answer(c, c.Args[2], (*Ctx).replyJSONScalar)
}
