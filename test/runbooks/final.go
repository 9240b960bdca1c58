package runbooks

import (
	"fmt"
	"regexp"
	"strings"
)

// finalCheck is a command that must succeed, and what it must and must not print.
type finalCheck struct {
	command         string
	present, absent []string
}

var (
	// quoted matches a text in backquotes, and the words before it.
	quoted   = regexp.MustCompile("([^`]*)`([^`]+)`")
	negation = regexp.MustCompile(`\b(no|not)\b`)
)

// finalChecks parses a sentence such as "`redoubt server ls` prints `Redundant`, and no longer `down`."
func finalChecks(done string) (checks []*finalCheck) {
	last := new(finalCheck)
	for _, m := range quoted.FindAllStringSubmatch(done, -1) {
		switch before, text := m[1], m[2]; {
		case strings.HasPrefix(text, "redoubt "):
			last = &finalCheck{command: text}
			checks = append(checks, last)
		case negation.MatchString(before):
			last.absent = append(last.absent, text)
		default:
			last.present = append(last.present, text)
		}
	}
	return checks
}

func (c finalCheck) verify(out string, code int) error {
	if code != 0 {
		return fmt.Errorf("exit code %d:\n%s", code, out)
	}
	for _, text := range c.present {
		if !strings.Contains(out, text) {
			return fmt.Errorf("no %q in:\n%s", text, out)
		}
	}
	for _, text := range c.absent {
		if strings.Contains(out, text) {
			return fmt.Errorf("%q is still in:\n%s", text, out)
		}
	}
	return nil
}
