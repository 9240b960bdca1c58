package output

import "testing"

func TestShellQuote(t *testing.T) {
	for in, want := range map[string]string{"": "''", "./a-b_c/1.0": "./a-b_c/1.0", "a b": "'a b'", "it's": `'it'\''s'`, "$x;": "'$x;'"} {
		if got := ShellQuote(in); got != want {
			t.Errorf("shellQuote(%q) = %s, want %s", in, got, want)
		}
	}
}
