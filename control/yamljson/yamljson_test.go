package yamljson

import (
	"fmt"
	"testing"
)

func TestToJSON(t *testing.T) {
	for text, want := range map[string]string{
		"":                                     `null`,
		"# only a comment\n":                   `null`,
		"a: yes\nb: 'yes'\nc: Off\nd: !!str n": `{"a":true,"b":"yes","c":false,"d":"n"}`,
		"200: {at: 2026-12-18, size: 0x10}":    `{"200":{"at":"2026-12-18","size":16}}`,
		"a: &base {x: 1}\nb: {<<: *base, z: [~, 1.5]}": `{"a":{"x":1},"b":{"x":1,"z":[null,1.5]}}`,
	} {
		if got, err := ToJSON([]byte(text)); err != nil || string(got) != want {
			t.Errorf("%q: %s, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"a: 1\na: 2", "a: [", "a: &a [*a]"} {
		if got, err := ToJSON([]byte(text)); err == nil {
			t.Errorf("%q was accepted as %s", text, got)
		}
	}
}

func TestUnmarshal(t *testing.T) {
	var v struct {
		Items []struct {
			Port   int
			Name   string
			Claims map[string]string `json:"wanted_claims"`
		}
	}
	const text = "items:\n- {port: 1, NAME: 2, wanted_claims: {org: 123456789, verified: yes}}\n"
	if err := UnmarshalStrict([]byte(text), &v); err != nil || fmt.Sprint(v) != "{[{1 2 map[org:123456789 verified:true]}]}" {
		t.Errorf("%v, %v", v, err)
	}
	if err := Unmarshal([]byte(text+"other: 1\n"), &v); err != nil {
		t.Errorf("Unmarshal rejects an unknown key: %v", err)
	}
	if err := UnmarshalStrict([]byte(text+"other: 1\n"), &v); err == nil {
		t.Error("UnmarshalStrict accepts an unknown key")
	}
}
