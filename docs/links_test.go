package docs

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

var (
	fenced     = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	codeSpan   = regexp.MustCompile("`[^`\n]*`")
	localLink  = regexp.MustCompile(`\]\(([^):\s]+)\)`)
	heading    = regexp.MustCompile(`(?m)^#+ (.+)$`)
	notInSlugs = regexp.MustCompile(`[^\pL\pN _-]`)
)

// TestLinksLeadSomewhere follows the links of all pages, and the pages that code and messages name.
func TestLinksLeadSomewhere(t *testing.T) {
	// The provider's templates are checked as the pages that they become.
	pages := grep(t, `\]\(`, "*.md", ":!provider/templates")
	for _, found := range slices.Compact(pages) {
		file := strings.TrimSuffix(found, ":](")
		text, err := os.ReadFile(filepath.Join("..", file))
		if err != nil {
			t.Fatal(err)
		}
		prose := codeSpan.ReplaceAllString(fenced.ReplaceAllString(string(text), ""), "")
		for _, m := range localLink.FindAllStringSubmatch(prose, -1) {
			link := m[1]
			if strings.HasPrefix(link, "#") {
				link = filepath.Base(file) + link
			}
			if err := follow(filepath.Join("..", filepath.Dir(file), link)); err != nil {
				t.Errorf("%s: %v", file, err)
			}
		}
	}
	// The Terraform provider has a docs directory of its own.
	const cited = `(provider/)?docs/([A-Z]+|(getting-started|guides|concepts|operating|reference|internals)/[a-z-]+)\.md(#[a-z0-9_-]+)?`
	for _, found := range grep(t, cited, ":!test/golden/testdata") {
		file, link, _ := strings.Cut(found, ":")
		if err := follow("../" + link); err != nil {
			t.Errorf("%s: %v", file, err)
		}
	}
}

func TestIndexLinksToEveryPage(t *testing.T) {
	index, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range manual(t) {
		if page != "README.md" && !strings.Contains(string(index), "]("+page+")") {
			t.Errorf("docs/README.md does not link to %s", page)
		}
	}
}

// manual returns the paths of all pages, relative to this directory.
func manual(t *testing.T) (pages []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS("."), ".", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".md") {
			pages = append(pages, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return pages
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
