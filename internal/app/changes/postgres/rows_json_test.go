package postgres

import "testing"

func TestNULInDocuments(t *testing.T) {
	if got := string(withoutNUL([]byte(`["\u0000","\\u0000","\\\u0000"]`))); got != `["\ufffd","\\u0000","\\\ufffd"]` {
		t.Error(got)
	}
}
