// Package suggest finds the name that somebody probably meant.
package suggest

import (
	"strings"

	"github.com/spf13/cobra"
)

// maxName bounds the work, which grows with the length of what was typed.
const maxName = 100

// Nearest is the known name that is fewest slips away, two at most, or that begins with what was
// typed; "" if there is none. It asks cobra, so that flags and keys are guessed as commands are.
func Nearest(typed string, known []string) string {
	if len(typed) < 3 || len(typed) > maxName {
		return ""
	}
	typed = strings.ReplaceAll(typed, "_", "-")
	var names cobra.Command
	for _, name := range known {
		if strings.EqualFold(name, typed) {
			return name
		}
		names.AddCommand(&cobra.Command{Use: name, Run: func(*cobra.Command, []string) {}})
	}
	for names.SuggestionsMinimumDistance = 1; names.SuggestionsMinimumDistance <= 2; names.SuggestionsMinimumDistance++ {
		if near := names.SuggestionsFor(typed); len(near) > 0 {
			return near[0]
		}
	}
	return ""
}
