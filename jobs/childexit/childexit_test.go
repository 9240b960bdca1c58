package childexit

import (
	"fmt"
	"testing"
)

func TestCodeDecidesWhateverTheMessage(t *testing.T) {
	t.Setenv(variable, "1")
	for _, cause := range permanentErrors {
		if !IsPermanent(Refine(failed, fmt.Errorf("shard 2: %w", cause)), "reworded") {
			t.Errorf("%v would be retried", cause)
		}
		if quoting := fmt.Errorf("upload %q: timeout", cause); IsPermanent(Refine(failed, quoting), quoting.Error()) {
			t.Errorf("%v would not be retried", quoting)
		}
	}
	const killed = -1
	for code, want := range map[int]bool{usage: true, missingOrDamaged: true, killed: false} {
		if got := Refine(code, permanentErrors[0]); got != code || IsPermanent(code, "") != want {
			t.Errorf("code %d became %d; want permanent: %t", code, got, want)
		}
	}
}

func TestCrashIsRetried(t *testing.T) {
	for message, want := range map[string]bool{
		"panic: runtime error: index out of range [3]\n\ngoroutine 7 [running]:": false,
		"loading\nfatal error: runtime: out of memory":                           false,
		`invalid name "panic: now"`:                                              true,
	} {
		if IsPermanent(usage, message) != want {
			t.Errorf("%q: want permanent: %t", message, want)
		}
	}
}

func TestOtherParentsGetTheDocumentedCode(t *testing.T) {
	t.Setenv(variable, "")
	if got := Refine(failed, permanentErrors[0]); got != failed {
		t.Errorf("exit code %d", got)
	}
}
