package acl

import "testing"

// No rule brings a second line into an ACL file, nor a second rule into its own.
func TestRulesHaveNoLineBreaks(t *testing.T) {
	for _, blank := range []string{"\n", "\r", " ", "\t", "\x00"} {
		for _, begin := range []string{"+select|0", "-select|0", "+client|id", "+get", "+@read", "~a", "%R~a", "&a"} {
			rule := begin + blank + "user"
			if u, err := grammar.Apply(grammar.New("u"), rule); err == nil {
				t.Errorf("%q makes %q", rule, u.Describe())
			}
		}
		if ValidName("u" + blank + "user") {
			t.Errorf("a name may have %q", blank)
		}
	}
	if u, err := grammar.Apply(grammar.New("u"), `("+select|0\nuser")`); err == nil {
		t.Errorf("a selector makes %q", u.Describe())
	}
}

func TestFileIsReadBackAsItsUsers(t *testing.T) {
	for _, tt := range []struct {
		name, rule string
		ok         bool
	}{
		{"u", "(~a &b +select|0)", true},
		{"u", `~"(a)`, true},
		{"", "on", true},
		{"u\nuser second", "on", false},
		{"u", "(~a) +@all +select|0)", false}, // +@all would be outside of the selector
		{"u", `("~a'" +get)`, false},
	} {
		u, err := grammar.Apply(grammar.New(tt.name), tt.rule)
		if err != nil {
			t.Fatal(err)
		}
		if text, err := grammar.FormatFile([]*User{u}); (err == nil) != tt.ok {
			t.Errorf("%q with %q: %q, %v", tt.name, tt.rule, text, err)
		}
	}
}
