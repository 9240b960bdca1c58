package service

import (
	"os"
	"path/filepath"
	"testing"
)

func TestCommandsTakeOnlyMissingProxyVariables(t *testing.T) {
	want := map[string]string{"HTTPS_PROXY": "http://proxy:3128", "https_proxy": "", "HTTP_PROXY": "", "NO_PROXY": "", "no_proxy": "own", "AWS_REGION": ""}
	for name := range want {
		t.Setenv(name, "")
	}
	t.Setenv("no_proxy", "own")
	file := filepath.Join(t.TempDir(), "env")
	if err := os.WriteFile(file, []byte("HTTPS_PROXY=\"http://proxy:3128\"\n#HTTP_PROXY=off\nNO_PROXY=unit\nAWS_REGION=r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := use(file, isMissingProxy); err != nil {
		t.Fatal(err)
	}
	for name, value := range want {
		if got := os.Getenv(name); got != value {
			t.Errorf("%s is %q, want %q", name, got, value)
		}
	}
}
