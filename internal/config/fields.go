package config

import (
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

// Fields maps names of settings to pointers to the variables that hold their values.
type Fields map[string]any

// FieldsOf returns the fields of the struct at p that have a tag `setting:"name"`.
func FieldsOf(p any) Fields {
	fields := Fields{}
	for f, v := range reflect.ValueOf(p).Elem().Fields() {
		if name, ok := f.Tag.Lookup("setting"); ok {
			fields[name] = v.Addr().Interface()
		}
	}
	return fields
}

// Join returns the fields of all parts. Of several for one setting, the last counts.
func Join(parts ...Fields) Fields {
	fields := Fields{}
	for _, part := range parts {
		maps.Copy(fields, part)
	}
	return fields
}

// Sorted yields the fields in the order of their names.
func (f Fields) Sorted() iter.Seq2[string, any] {
	return func(yield func(string, any) bool) {
		for _, name := range slices.Sorted(maps.Keys(f)) {
			if !yield(name, f[name]) {
				return
			}
		}
	}
}

// Copy assigns the value that a setting has in from. Both must have the setting, in variables of one type.
func (f Fields) Copy(name string, from Fields) {
	reflect.ValueOf(f[name]).Elem().Set(reflect.ValueOf(from[name]).Elem())
}

// Text returns the value of a setting in the notation of CONFIG SET, or "" if it is not set: if f has no variable
// for it, or the variable is an empty string or a number below 1.
func (f Fields) Text(name string) string {
	p, ok := f[name]
	if !ok {
		return ""
	}
	switch v := reflect.ValueOf(p).Elem(); {
	case v.Kind() == reflect.String:
		return v.String()
	case v.Kind() == reflect.Bool:
		return FormatSwitch(v.Bool())
	case !v.CanInt():
		return fmt.Sprint(v)
	case v.Int() < 1:
		return ""
	case v.Type() == reflect.TypeFor[time.Duration]():
		return time.Duration(v.Int()).String()
	default:
		return strconv.FormatInt(v.Int(), 10)
	}
}

// FormatSwitch returns yes or no.
func FormatSwitch(on bool) string {
	if on {
		return "yes"
	}
	return "no"
}

// SetDefault stores the setting's default, if it has one, in its variable. It panics if the variable's type does
// not fit the declaration.
func (f Fields) SetDefault(s *Setting) {
	if s.Default == "" {
		return
	}
	v, err := s.Kind.Parse(s.Default)
	if err == nil && s.Kind.Type == TypeDuration {
		var d time.Duration
		d, err = time.ParseDuration(s.Default)
		v.Int = int64(d)
	}
	if err != nil {
		panic(fmt.Sprintf("config: default of %s: %v", s.Name, err))
	}
	switch p := f[s.Name].(type) {
	case *string:
		*p = s.Default
	case *bool:
		*p = v.On()
	case *int, *int64, *time.Duration, *bytesize.Size:
		reflect.ValueOf(p).Elem().SetInt(v.Int)
	default:
		panic(fmt.Sprintf("config: %s cannot be stored in %T", s.Name, p))
	}
}
