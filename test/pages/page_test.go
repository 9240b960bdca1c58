package pages

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// example is a code block, with what the page says around it.
type example struct {
	language  string
	code      string
	output    string // of the text block that follows; empty if the page shows none
	interrupt bool   // the prose before it says to press Ctrl-C
}

var codeBlock = regexp.MustCompile("(?ms)^ *```(\\w*)\n(.*?)^ *```$")

func parse(page string) (examples []example) {
	end := 0
	for _, m := range codeBlock.FindAllStringSubmatchIndex(page, -1) {
		prose, language, code := page[end:m[0]], page[m[2]:m[3]], page[m[4]:m[5]]
		if language == "mermaid" {
			continue // a diagram counts as prose
		}
		end = m[1]
		if last := len(examples) - 1; language == "text" && last >= 0 && examples[last].output == "" {
			examples[last].output = code
			continue
		}
		prose = strings.ToLower(strings.Join(strings.Fields(prose), " "))
		examples = append(examples, example{language: language, code: code, interrupt: strings.Contains(prose, "press ctrl-c")})
	}
	return examples
}

// volatile matches the parts of the output that differ from run to run.
var volatile = []*regexp.Regexp{
	regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z( \d+)?`), // with the entry's number, in a history
	regexp.MustCompile(`(epoch|offset) \d+`),
	regexp.MustCompile(`(after|took) [\d.]+ ?m?s`),
	regexp.MustCompile(`from 127\.0\.0\.1:\d+`),
	regexp.MustCompile(`(?m)^shop-[\d-]+ (primary|replica)`), // any node can win the first election
}

func normalize(output string) string {
	lines := strings.Split(strings.TrimSpace(output), "\n")
	for i, line := range lines {
		lines[i] = strings.Join(strings.Fields(line), " ")
	}
	output = strings.Join(lines, "\n")
	for _, v := range volatile {
		output = v.ReplaceAllString(output, "*")
	}
	return output
}

// matches reports whether the actual output is what the page shows.
func matches(shown, actual string) bool {
	pattern := strings.ReplaceAll(regexp.QuoteMeta(normalize(shown)), `\.\.\.`, ".*")
	return regexp.MustCompile("(?s)^" + pattern + "$").MatchString(normalize(actual))
}

func TestParse(t *testing.T) {
	got := parse("```sh\na\n```\nIt prints:\n```text\nb\n```\nPress\nCtrl-C.\n```mermaid\nd\n```\n```python\nc\n```\n")
	want := []example{{language: "sh", code: "a\n", output: "b\n"}, {language: "python", code: "c\n", interrupt: true}}
	if !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestMatches(t *testing.T) {
	for _, c := range []struct {
		shown, actual string
		want          bool
	}{
		{"a  b\n", "a b", true},
		{"epoch 5, after 34 ms", "epoch 77, after 1.2s", true},
		{"a\n...\nd", "a\nb\nc\nd", true},
		{`"1000"`, `"999"`, false},
		{"OK", "OK\nOK", false},
		{"a\n...\nd", "a\nb\nc", false},
	} {
		if got := matches(c.shown, c.actual); got != c.want {
			t.Errorf("matches(%q, %q) = %v", c.shown, c.actual, got)
		}
	}
}
