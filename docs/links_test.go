package docs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

var (
	fenced     = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	heading    = regexp.MustCompile(`(?m)^#+ (.+)$`)
	notInSlugs = regexp.MustCompile(`[^\pL\pN _-]`)
)

// TestLinksLeadSomewhere follows the links of all pages, and the pages that code and messages name.
func TestLinksLeadSomewhere(t *testing.T) {
	for _, found := range grep(t, `\]\([^): ]+\)`, "*.md") {
		file, link, _ := strings.Cut(strings.TrimSuffix(found, ")"), ":](")
		if strings.HasPrefix(link, "#") {
			link = filepath.Base(file) + link
		}
		// The provider's templates are checked as the pages that they become.
		if err := follow(filepath.Join("..", filepath.Dir(file), link)); err != nil && !strings.HasPrefix(file, "provider/templates/") {
			t.Errorf("%s: %v", file, err)
		}
	}
	for _, found := range grep(t, `docs/[A-Z]+\.md(#[a-z0-9_-]+)?`, ":!internal/test/golden/testdata") {
		file, link, _ := strings.Cut(found, ":docs/")
		if err := follow(link); err != nil {
			t.Errorf("%s: %v", file, err)
		}
	}
}

func TestReadmeLeadsToEveryPage(t *testing.T) {
	readme, err := os.ReadFile("../README.md")
	if err != nil {
		t.Fatal(err)
	}
	pages, _ := filepath.Glob("*.md") // the pattern is well formed
	for _, page := range pages {
		if !strings.Contains(string(readme), "(docs/"+page+")") {
			t.Errorf("the README's table lacks %s", page)
		}
	}
}

// follow looks for a file, and for an anchor in it as GitHub makes them of headings.
func follow(link string) error {
	path, anchor, _ := strings.Cut(link, "#")
	if anchor == "" {
		_, err := os.Stat(path)
		return err
	}
	page, err := os.ReadFile(path)
	if err != nil || strings.Contains(string(page), `id="`+anchor+`"`) {
		return err
	}
	for _, m := range heading.FindAllStringSubmatch(fenced.ReplaceAllString(string(page), ""), -1) {
		if strings.ReplaceAll(notInSlugs.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-") == anchor {
			return nil
		}
	}
	return fmt.Errorf("%s has no heading #%s", path, anchor)
}

// grep returns each match in the repository's files as "file:match". It is a failure to find none.
func grep(t *testing.T, pattern string, paths ...string) []string {
	t.Helper()
	testenv.NeedsPrograms(t)
	args := []string{"-C", "..", "grep", "-IoE", "--untracked", "--no-line-number", "--no-column", "--no-color", pattern, "--"}
	out, err := exec.CommandContext(t.Context(), "git", append(args, paths...)...).Output()
	if err != nil {
		t.Fatalf("git grep %s: %v", pattern, err)
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}
