package condition

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestRowsAreComplete(t *testing.T) {
	page := renderRunbooks()
	for _, r := range table {
		if n := strings.Count(page, "\n### "+r.Code+"\n"); n != 1 {
			t.Errorf("%s has %d runbooks: it needs one row, with a known area", r.Code, n)
		}
		if len(r.Steps) == 0 {
			t.Errorf("%s has no steps", r.Code)
		}
		texts := append([]string{r.Impact, r.Done}, r.Steps...)
		for i, l := range r.Levels {
			if texts = append(texts, l.When); !l.Severity.AtLeast(Unknown) || i > 0 && l.Severity.AtLeast(r.Levels[i-1].Severity) {
				t.Errorf("%s: the levels must descend from critical to unknown", r.Code)
			}
		}
		for _, text := range texts {
			if !strings.HasSuffix(strings.TrimRight(text, "*"), ".") || strings.Count(text, "`")%2 != 0 {
				t.Errorf("%s: %q is not a whole sentence", r.Code, text)
			}
		}
	}
	if left := regexp.MustCompile(`\{[a-z]+\}`).FindAllString(page+renderRules(), -1); left != nil {
		t.Errorf("unknown placeholders: %v", left)
	}
}

func TestEveryCodeHasARow(t *testing.T) {
	codes := strings.Fields(read(t, "testdata/released-codes.txt"))
	for _, m := range regexp.MustCompile(`= "(\w+)"`).FindAllStringSubmatch(read(t, "condition.go"), -1) {
		codes = append(codes, m[1])
	}
	for _, code := range codes {
		if len(Of(code).Levels) == 0 {
			t.Errorf("%s has no row with a severity", code)
		}
	}
}

func TestAlertsAgreeWithTheirRows(t *testing.T) {
	for _, a := range Alerts() {
		if r := Of(a.Code); r.Code == "" {
			t.Errorf("%s has no row", a.Name)
		} else if (len(r.Levels) > 0 || a.Severity == Critical) && !r.Has(a.Severity) {
			t.Errorf("%s is %s, which %s never is", a.Name, a.Severity, r.Code)
		}
	}
	for _, r := range table {
		if len(r.Levels)+len(r.Alerts()) == 0 {
			t.Errorf("nothing reports %s", r.Code)
		}
	}
}

// The list is that of release f1b846c6. Operators route pages by these names and severities.
func TestReleasedAlertsStay(t *testing.T) {
	severities := map[string]Severity{}
	for _, a := range allAlerts() {
		severities[a.Name] = a.Severity
	}
	for line := range strings.Lines(read(t, "testdata/released-alerts.txt")) {
		name, released, _ := strings.Cut(strings.TrimSpace(line), " ")
		if !severities[name].AtLeast(Severity(released)) {
			t.Errorf("%s was released as %s, and is now %q", name, released, severities[name])
		}
	}
	for _, a := range Alerts() {
		if strings.Contains(a.Expr, "redoubt_health_conditions") {
			t.Errorf("%s must work without `redoubt server`", a.Name)
		}
	}
}

func TestCommands(t *testing.T) {
	got := Commands("Set `head-limit`, and run `redoubt server restart {machine}`.", "See `redoubt_role`, `df -h` or redoubt status.")
	if want := []string{"redoubt server restart {machine}", "df -h"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
