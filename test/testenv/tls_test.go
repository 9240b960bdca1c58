package testenv

import (
	"os"
	"testing"
)

func TestIssueReplacesFilesOnlyForANewAuthority(t *testing.T) {
	files := NewTLS(t)
	key := func() string {
		_, path := files.Issue("node")
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	first := key()
	if key() != first {
		t.Error("a key that may be in use was replaced")
	}
	if files.NewAuthority(); key() == first {
		t.Error("a key of the former authority was kept")
	}
}
