package api

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/control/spec"
)

const (
	maxBody  = 256 << 10
	maxDepth = 8
)

// fields are a request's body: the members of a JSON object.
type fields map[string]json.RawMessage

// fields reads the body, which must be one JSON object.
func (r *request) fields() (fields, error) {
	body, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, maxBody))
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &tooLarge):
		return nil, errTooLarge
	case err != nil:
		return nil, malformed("the body could not be read: %v", err)
	}
	if kind, _, err := mime.ParseMediaType(r.Header.Get("Content-Type")); err != nil || kind != "application/json" && kind != "application/merge-patch+json" {
		return nil, errMediaType
	}
	r.given, err = parseFields(body)
	return r.given, err
}

// has reports whether a field is given, and is not null.
func (f fields) has(name string) bool { return f[name] != nil && string(f[name]) != "null" }

// optionalFields is fields of a request that may have no body.
func (r *request) optionalFields() (fields, error) {
	if r.ContentLength == 0 {
		return fields{}, nil
	}
	return r.fields()
}

func parseFields(body []byte) (fields, error) {
	if err := checkObject(body); err != nil {
		return nil, err
	}
	var f fields
	if err := json.Unmarshal(body, &f); err != nil {
		return nil, malformed("the body is not JSON: %v", err)
	}
	return f, nil
}

// checkObject requires one JSON object of limited depth. It refuses a duplicate name, of which encoding/json would
// take the last.
func checkObject(body []byte) error {
	// encoding/json replaces invalid UTF-8.
	d := jsontext.NewDecoder(bytes.NewReader(body), jsontext.AllowInvalidUTF8(true))
	if first, err := d.ReadToken(); err != nil || first.Kind() != '{' {
		return malformed("the body must be one JSON object")
	}
	for d.StackDepth() > 0 {
		_, err := d.ReadToken()
		syntax, _ := errors.AsType[*jsontext.SyntacticError](err)
		switch {
		case syntax != nil && errors.Is(syntax, jsontext.ErrDuplicateName):
			return malformed("the field %q appears twice in the body", syntax.JSONPointer.LastToken())
		case err != nil:
			return malformed("the body is not JSON: %v", err)
		case d.StackDepth() > maxDepth:
			return malformed("the body is nested more than %d levels deep", maxDepth)
		}
	}
	if _, err := d.ReadToken(); !errors.Is(err, io.EOF) {
		return malformed("the body must be one JSON object, with no trailing data")
	}
	return nil
}

// over puts the fields over dst, a pointer to a struct, and reports those that it does
// not have or that cannot be what they are. Members that are null are as if left out,
// or, when they are merged as RFC 7396 has it, taken away.
func (f fields) over(dst any, merge bool) spec.Problems {
	var problems spec.Problems
	v := reflect.ValueOf(dst).Elem()
	known := fieldNames(v.Type())
	for _, name := range slices.Sorted(maps.Keys(f)) {
		i, ok := known[name]
		if !ok {
			problems = append(problems, unknownField(name, known))
			continue
		}
		if why := setField(v.Field(i), f[name], merge); why != "" {
			problems = append(problems, spec.Problem{Path: name, Message: why})
		}
	}
	return problems
}

func unknownField(name string, known map[string]int) spec.Problem {
	p := spec.Problem{Path: name, Message: "unknown field"}
	like := strings.ToLower(strings.ReplaceAll(name, "-", "_"))
	if _, ok := known[like]; ok {
		p.Message += ", did you mean " + strconv.Quote(like) + "?"
	}
	return p
}

// setField sets one field, or says why not.
func setField(v reflect.Value, raw json.RawMessage, merge bool) string {
	if string(raw) == "null" {
		if merge {
			v.SetZero()
		}
		return ""
	}
	if m, ok := v.Addr().Interface().(*map[string]string); ok {
		return setMap(m, raw, merge)
	}
	fresh := reflect.New(v.Type())
	if err := json.Unmarshal(raw, fresh.Interface()); err != nil {
		return whyNot(v.Type(), err)
	}
	v.Set(fresh.Elem())
	return ""
}

func setMap(m *map[string]string, raw json.RawMessage, merge bool) string {
	var given map[string]*string
	if err := json.Unmarshal(raw, &given); err != nil {
		return whyNot(reflect.TypeOf(*m), err)
	}
	next := map[string]string{}
	if merge {
		maps.Copy(next, *m)
	}
	for k, v := range given {
		if v == nil {
			delete(next, k)
		} else {
			next[k] = *v
		}
	}
	*m = next
	return ""
}

// whyNot is what a value should have been. It never repeats the value, which may be a
// password.
func whyNot(t reflect.Type, err error) string {
	var wrong *json.UnmarshalTypeError
	if !errors.As(err, &wrong) {
		return err.Error() // of an UnmarshalText of ours
	}
	kind, _, _ := strings.Cut(wrong.Value, " ")
	return fmt.Sprintf("must be %s, not a JSON %s", inWords(t), kind)
}

func inWords(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.Int, reflect.Int64:
		if t.Name() != "int" && t.Name() != "int64" {
			return "a string such as \"2GiB\""
		}
		return "an integer"
	case reflect.Uint64:
		return "an integer that is not negative"
	case reflect.Pointer:
		return inWords(t.Elem())
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Int {
			return "a list of integers"
		}
		return "a list of strings"
	case reflect.Map:
		return "an object with string values"
	}
	return "a string"
}

// jsonName is a field's name in JSON, "" when it is not in it.
func jsonName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	if name == "-" {
		return ""
	}
	return name
}

// version is that which a change is made from: If-Match, or the field version, which
// is taken out of the body. nil: none is given.
func (r *request) version(f fields) (*int64, error) {
	var fromBody, fromHeader *int64
	if raw, ok := f["version"]; ok {
		delete(f, "version")
		if err := json.Unmarshal(raw, &fromBody); err != nil {
			return nil, spec.Problems{{Path: "version", Message: "must be an integer"}}
		}
	}
	if h := r.Header.Get("If-Match"); h != "" && h != "*" {
		text, quoted := strings.CutPrefix(h, `"`)
		text, ends := strings.CutSuffix(text, `"`)
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil || !quoted || !ends {
			return nil, malformed(`If-Match must be the version in quotes, as in ETag: "3"`)
		}
		fromHeader = &n
	}
	switch {
	case fromBody == nil:
		return fromHeader, nil
	case fromHeader != nil && *fromHeader != *fromBody:
		return nil, malformed("If-Match and the version field differ")
	}
	return fromBody, nil
}
