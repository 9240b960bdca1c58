package docs

import (
	"strings"
	"testing"
)

// TestPagesNameTestsThatExist: a promise does not outlive its test.
func TestPagesNameTestsThatExist(t *testing.T) {
	tests := strings.Join(grep(t, `^func Test[A-Za-z0-9_]+\(`, "*_test.go"), "\n")
	for _, found := range grep(t, "`Test[A-Z][A-Za-z0-9_]+", "docs/*.md") {
		if page, name, _ := strings.Cut(found, ":`"); !strings.Contains(tests, "func "+name+"(") {
			t.Errorf("%s: there is no %s", page, name)
		}
	}
}
