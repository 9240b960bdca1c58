// Package yamljson reads a YAML document as the JSON that it stands for, so that json struct tags and
// UnmarshalJSON methods apply to it. Scalars are read as Kubernetes reads them: unquoted yes, no, on and off
// are booleans, and a timestamp is a string. A duplicate key is an error.
package yamljson

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// ToJSON converts the first document of text to JSON.
func ToJSON(text []byte) ([]byte, error) { return convert(text, nil) }

// Unmarshal decodes the first document of text into v. A number or boolean is accepted where v has a string.
func Unmarshal(text []byte, v any) error {
	b, err := convert(text, reflect.TypeOf(v))
	if err != nil {
		return err
	}
	return json.Unmarshal(b, v)
}

// UnmarshalStrict is Unmarshal, but rejects keys for which v has no field.
func UnmarshalStrict(text []byte, v any) error {
	b, err := convert(text, reflect.TypeOf(v))
	if err != nil {
		return err
	}
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	return d.Decode(v)
}

func convert(text []byte, target reflect.Type) ([]byte, error) {
	var doc yaml.Node
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return nil, err
	}
	retag(&doc)
	var tree any
	if err := doc.Decode(&tree); err != nil {
		return nil, err
	}
	return json.Marshal(jsonValue(tree, target))
}

// booleans are those of YAML 1.1 that YAML 1.2 reads as strings.
var booleans = map[string]bool{
	"y": true, "Y": true, "yes": true, "Yes": true, "YES": true, "on": true, "On": true, "ON": true,
	"n": false, "N": false, "no": false, "No": false, "NO": false, "off": false, "Off": false, "OFF": false,
}

// retag gives the unquoted scalars below n the types that the package comment names.
func retag(n *yaml.Node) {
	for _, child := range n.Content {
		retag(child)
	}
	if n.Kind != yaml.ScalarNode || n.Style != 0 {
		return
	}
	if b, ok := booleans[n.Value]; ok {
		n.Tag, n.Value = "!!bool", strconv.FormatBool(b)
	} else if n.Tag == "!!timestamp" {
		n.Tag = "!!str"
	}
}

// jsonValue makes a string of every key, and of every scalar whose target is a string. target is nil if unknown.
func jsonValue(v any, target reflect.Type) any {
	for target != nil && target.Kind() == reflect.Pointer {
		target = target.Elem()
	}
	if target != nil && reflect.PointerTo(target).Implements(reflect.TypeFor[json.Unmarshaler]()) {
		target = nil
	}
	switch v := v.(type) {
	case nil:
		return nil
	case map[string]any:
		return jsonObject(v, target)
	case map[any]any:
		return jsonObject(v, target)
	case []any:
		list := make([]any, len(v))
		for i, e := range v {
			list[i] = jsonValue(e, memberType(target, ""))
		}
		return list
	}
	if target != nil && target.Kind() == reflect.String {
		return fmt.Sprint(v)
	}
	return v
}

func jsonObject[K comparable](m map[K]any, target reflect.Type) map[string]any {
	object := make(map[string]any, len(m))
	for k, v := range m {
		key := fmt.Sprint(k)
		object[key] = jsonValue(v, memberType(target, key))
	}
	return object
}

// memberType is the type of t's elements, or of the field that JSON decodes key into; nil if there is none.
func memberType(t reflect.Type, key string) reflect.Type {
	if t == nil {
		return nil
	}
	switch t.Kind() {
	case reflect.Map, reflect.Slice:
		return t.Elem()
	case reflect.Struct:
		for _, f := range reflect.VisibleFields(t) {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if name == "" {
				name = f.Name
			}
			if f.IsExported() && strings.EqualFold(name, key) {
				return f.Type
			}
		}
	}
	return nil
}
