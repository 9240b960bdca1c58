package wire

import (
	"encoding/json"
	"slices"
	"testing"
)

func FuzzPatternsSurviveJSON(f *testing.F) {
	f.Add(`user:\*`, "é")
	f.Add("\x00\xff\"", `\[`)
	f.Fuzz(func(t *testing.T, a, b string) {
		var sent, received RestoreRequest
		sent.SetPatterns([]string{a, b})
		text, err := json.Marshal(sent)
		if err == nil {
			err = json.Unmarshal(text, &received)
		}
		if got, bad := received.Patterns(); err != nil || bad != nil || !slices.Equal(got, []string{a, b}) {
			t.Errorf("%s gives %q, %v, %v", text, got, err, bad)
		}
	})
}
