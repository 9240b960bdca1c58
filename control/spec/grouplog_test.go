package spec

import (
	"strings"
	"testing"
)

func TestLogParameters(t *testing.T) {
	for text, refused := range map[string]string{
		"head-limit=1gb segment-size=64mb lease-ttl=5s": "",
		"head-limit=32896kb":                            "",
		"head-limit=32895kb":                            "head-limit",
		"head-limit=much":                               "head-limit",
		"segment-size=64mb":                             "head-limit",
		"segment-size=0":                                "segment-size",
		"segment-size=9223372036854775807":              "segment-size",
		"lease-ttl=5":                                   "lease-ttl",
		"lease-ttl=1500ms":                              "lease-ttl",
		"lease-ttl=0s":                                  "lease-ttl",
	} {
		g := ParameterGroup{Name: "g"}
		g.Default()
		for pair := range strings.FieldsSeq(text) {
			name, value, _ := strings.Cut(pair, "=")
			g.Parameters[name] = value
		}
		got := ""
		for _, p := range g.Validate() {
			got += strings.TrimPrefix(p.Path, "parameters.")
		}
		if got != refused {
			t.Errorf("%s: %q is refused, want %q", text, got, refused)
		}
	}
}
