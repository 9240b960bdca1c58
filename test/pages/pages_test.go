package pages

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestReadme(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	r.follow("README.md")
	r.checkDefaults()
}

func TestQuickstart(t *testing.T) {
	t.Parallel()
	newReader(t).follow("docs/getting-started/quickstart.md")
}

func TestConnections(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	r := newReader(t)
	// This page assumes that the program is installed.
	if err := os.Symlink(testenv.Redoubt(t), filepath.Join(r.bin, "redoubt")); err != nil {
		t.Fatal(err)
	}
	r.follow("docs/reference/connections.md")
}

// TestConnectingGuide in package servers follows connecting.md, which needs a server.
func TestEveryPageHasATest(t *testing.T) {
	entries, err := os.ReadDir("../../docs/getting-started")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if !slices.Contains([]string{"quickstart.md", "connecting.md"}, e.Name()) {
			t.Errorf("no test follows docs/getting-started/%s", e.Name())
		}
	}
}
