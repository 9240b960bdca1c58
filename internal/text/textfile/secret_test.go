package textfile

import (
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func file(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestReadPassword(t *testing.T) {
	for _, content := range []string{" s e", " s e\n", " s e\r", "\ufeff s e\r\n\r\n", " s e\n \t\n", "\n s e\n\u00a0\n", "\xff\xfe \x00s\x00 \x00e\x00\r\x00\n\x00"} {
		if got, err := ReadPassword(file(t, content)); err != nil || got != " s e" {
			t.Errorf("%q: %q, %v", content, got, err)
		}
	}
	for content, want := range map[string]string{"": "no password", " \r\n": "no password", "sesame\nsesame": "2 lines", "sesam\xe9": "UTF-8", strings.Repeat("s", maxFile+1): "larger"} {
		if _, err := ReadPassword(file(t, content)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "sesam") {
			t.Errorf("%.20q: %v", content, err)
		}
	}
}

func TestReadPEM(t *testing.T) {
	const block = "-----BEGIN A-----\nAAAA\n-----END A-----\n"
	for _, first := range []string{block, "\ufeff" + block, "Z\xfcrich\n" + block, strings.ReplaceAll(block, "\n", "\r"), strings.ReplaceAll(block+"\n", "\n", "\r\n")} {
		text, err := ReadPEM(file(t, first+"\ufeff"+block))
		one, rest := pem.Decode(text)
		if two, _ := pem.Decode(rest); err != nil || one == nil || two == nil {
			t.Errorf("%q: %q, %v", first, text, err)
		}
	}
	if _, err := ReadPEM(filepath.Join(t.TempDir(), "missing")); !os.IsNotExist(err) {
		t.Errorf("a missing file: %v", err)
	}
}
