package advice

import (
	"errors"
	"fmt"
	"testing"
)

// silent does not print its cause.
type silent struct{ cause error }

func (silent) Error() string   { return "failed" }
func (s silent) Unwrap() error { return s.cause }

func TestMessageRewordsOnlyWrappedPhrases(t *testing.T) {
	api := Wording{Replace: "a new import", EndImport: "force", RepeatImport: ""}
	choices := fmt.Errorf("use %w or %w", EndImport, Replace)
	for want, err := range map[string]error{
		"":                                    nil,
		"source a: use force or a new import": fmt.Errorf("source a: %w", choices),
		"lost\nuse force or a new import":     errors.Join(errors.New("lost"), choices),
		"interrupted":                         fmt.Errorf("interrupted%w", RepeatImport),
		"set --temp-dir":                      fmt.Errorf("set %w", TempDir),
		`key "--end": use force`:              fmt.Errorf("key %q: use %w", "--end", EndImport),
		"bad --endpoints; use force":          fmt.Errorf("%w; use %w", errors.New("bad --endpoints"), EndImport),
		"a reply with --replace":              errors.New("a reply with --replace"),
		"failed":                              silent{choices},
		"target: failed":                      fmt.Errorf("target: %w", silent{}),
	} {
		if got := api.Message(err); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if got := Wording(nil).Message(err); err != nil && got != err.Error() {
			t.Errorf("the CLI's wording is %q, want %q", got, err)
		}
	}
}

// A control plane and its child process may be different versions, so the text of these phrases is fixed.
func TestTextRewordsWhatAChildPrints(t *testing.T) {
	api := Wording{SkipUnsupported: "A", SkipUnsupportedIndexes: "B", AllowIncomplete: "C"}
	if got := api.Text("use --skip-unsupported, --skip-unsupported-indexes or --allow-incomplete"); got != "use A, B or C" {
		t.Error(got)
	}
}
