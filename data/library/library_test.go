package library

import "testing"

func TestSet(t *testing.T) {
	var s Set
	s.Put("b", "12")
	s.Put("a", "1")
	s.Put("b", "123")
	changes := s.Changes()
	if s.Delete("c") || s.Changes() != changes {
		t.Error("what is not there was deleted")
	}
	all := ""
	for name, code := range s.All() {
		all += name + code + " "
	}
	if all != "a1 b123 " || s.Len() != 2 || s.Bytes() != 2*loadedBytes+6 {
		t.Errorf("%q, %d bytes", all, s.Bytes())
	}
	if !s.Delete("b") || s.Bytes() != loadedBytes+2 || s.Changes() == changes {
		t.Errorf("%d bytes after a deletion", s.Bytes())
	}
	if s.Clear(); s.Len() != 0 || s.Bytes() != 0 {
		t.Errorf("%d libraries, %d bytes after all", s.Len(), s.Bytes())
	}
}

func TestParse(t *testing.T) {
	h, err := Parse("#!LUA Name=\"x_1\"\nbody\nmore")
	if err != nil || h.Name != "x_1" || h.Body != "\nbody\nmore" {
		t.Errorf("%+v, %v", h, err)
	}
	for code, want := range map[string]Error{
		"":                        "Missing library metadata",
		"#!lua name=a":            "Invalid library metadata",
		"#!lua name=a\x00\n":      "Invalid library metadata",
		"#!lua name=\"a\n":        "Invalid library metadata",
		"#!lua\n":                 "Library name was not given",
		"#!lua name=a b\n":        "Invalid metadata value given: b",
		"#!lua name=a name=b\n":   "Invalid metadata value, name argument was given multiple times",
		"#!lua name=\"a b\"\n":    ErrName,
		"#!lua name=\"a\\x00\"\n": ErrName,
		"#!lu name=a\n":           "Engine 'lu' not found",
	} {
		if _, err := Parse(code); err != want {
			t.Errorf("%q: %v, want %q", code, err, want)
		}
	}
}
