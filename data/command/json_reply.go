package command

import (
	"slices"
	"strconv"
	"sync"

	"github.com/redoubtdb/redoubt/data/jsondoc"
)

// jsonReply is the FORMAT of JSON.GET and JSON.ARRPOP.
type jsonReply uint8

const (
	jsonAsText  jsonReply = iota // STRING, STRINGS
	jsonExpand1                  // numbers, booleans and null as RESP3, the rest as text
	jsonExpand                   // everything as RESP3
)

// parseJSONReply reads the argument of FORMAT. asText is the command's word for the default.
func (c *Ctx) parseJSONReply(arg []byte, asText string) (jsonReply, error) {
	i := slices.Index([]string{asText, "EXPAND1", "EXPAND"}, string(arg))
	switch {
	case c.Out.Proto < 3:
		return 0, Error("ERR FORMAT argument is not supported on RESP2")
	case i < 0:
		return 0, Error("ERR wrong reply format")
	}
	return jsonReply(i), nil
}

// jsonBuffers hold text until its length is known.
var jsonBuffers = sync.Pool{New: func() any { return new([]byte) }}

// keptJSONBuffer is the largest buffer that goes back into jsonBuffers.
const keptJSONBuffer = 256 << 10

// replyJSONText replies with the text that write appends, or with an error if that is longer than a string may be.
func (c *Ctx) replyJSONText(f *jsondoc.Format, write func(dst []byte) []byte) {
	f.Limit = c.maxString()
	buffer := jsonBuffers.Get().(*[]byte)
	text := write((*buffer)[:0])
	if f.Exceeded(text) {
		c.Error(ErrReplyTooBig)
	} else {
		c.Out.Bulk(text)
	}
	if cap(text) <= keptJSONBuffer {
		*buffer = text
	}
	jsonBuffers.Put(buffer)
}

// appendJSONMatches appends a path's matches as an array, or for a legacy path the first of them.
func appendJSONMatches(dst []byte, f *jsondoc.Format, matches []jsondoc.Value, legacy bool, depth int) []byte {
	if legacy {
		return f.Append(dst, matches[0], depth)
	}
	list := f.Begin(jsondoc.Array, depth)
	for i := 0; i < len(matches) && !f.Exceeded(dst); i++ {
		dst = f.Append(list.Next(dst, ""), matches[i], depth+1)
	}
	return list.End(dst)
}

func (c *Ctx) replyJSONMatches(f *jsondoc.Format, matches []jsondoc.Value, legacy bool) {
	c.replyJSONText(f, func(dst []byte) []byte { return appendJSONMatches(dst, f, matches, legacy, 0) })
}

// replyJSON replies with one value in a FORMAT.
func (c *Ctx) replyJSON(v jsondoc.Value, as jsonReply, f *jsondoc.Format) {
	switch {
	case !c.Out.Fits(int64(v.Len()) / 2): // the shortest reply is half as long as a bulk string
	case as == jsonAsText, as == jsonExpand1 && v.Kind() >= jsondoc.String:
		c.replyJSONMatches(f, []jsondoc.Value{v}, true)
	case v.Kind() == jsondoc.Array:
		c.Out.Array(v.Len())
		for _, element := range v.Elements() {
			c.replyJSON(element, as, f)
		}
	case v.Kind() == jsondoc.Object:
		c.Out.Map(v.Len())
		for name, value := range v.Members() {
			c.Out.BulkString(name)
			c.replyJSON(value, as, f)
		}
	default:
		c.replyJSONScalar(v)
	}
}

func (c *Ctx) replyJSONScalar(v jsondoc.Value) {
	switch n, isInt := v.Int(); {
	case isInt:
		c.Out.Int(n)
	case v.IsNumber():
		c.Out.Double(v.Float())
	case v.Kind() == jsondoc.Bool:
		c.Out.Bool(v.Bool())
	case v.Kind() == jsondoc.String:
		c.Out.BulkString(v.Str())
	default:
		c.Out.Null()
	}
}

// replyJSONResp replies with a value in the form of JSON.RESP.
func (c *Ctx) replyJSONResp(v jsondoc.Value) {
	switch {
	case !c.Out.Fits(int64(v.Len()) / 2):
	case v.Kind() == jsondoc.Bool:
		c.Out.SimpleString(strconv.FormatBool(v.Bool()))
	case v.Kind() == jsondoc.Array:
		c.Out.Array(1 + v.Len())
		c.Out.SimpleString("[")
		for _, element := range v.Elements() {
			c.replyJSONResp(element)
		}
	case v.Kind() == jsondoc.Float && c.valkeyClient():
		c.Out.BulkString(v.String())
	case v.Kind() == jsondoc.Object && c.valkeyClient():
		c.Out.Array(1 + v.Len())
		c.Out.SimpleString("{")
		for name, value := range v.Members() {
			c.Out.Array(2)
			c.Out.BulkString(name)
			c.replyJSONResp(value)
		}
	case v.Kind() == jsondoc.Object:
		c.Out.Array(1 + 2*v.Len())
		c.Out.SimpleString("{")
		for name, value := range v.Members() {
			c.Out.BulkString(name)
			c.replyJSONResp(value)
		}
	default:
		c.replyJSONScalar(v)
	}
}
