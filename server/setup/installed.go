package setup

import (
	"maps"
	"strings"
)

// A command learns which version is installed on another machine through that machine's running server, which is of an
// earlier release. All that such a server does with its installed program is a StartCheck with proposed settings, whose
// Problem it returns. So the question is a setting, and the answer a Problem. Neither text may change.
const (
	versionQuestion = "report-installed-version"
	versionAnswer   = "the installed version is "
)

// WithVersionQuestion returns settings for a StartCheck that only asks for the program's version. They must never be
// saved. A program that does not know the question ignores it.
func WithVersionQuestion(settings map[string]string) map[string]string {
	asking := map[string]string{versionQuestion: "true"}
	maps.Copy(asking, settings)
	return asking
}

// AsksForVersion reports whether the check must be answered with VersionVerdict.
func (c StartCheck) AsksForVersion() bool { return c.Settings[versionQuestion] != "" }

// VersionVerdict is the answer of a program with the given version.
func VersionVerdict(version string) StartVerdict {
	return StartVerdict{Problem: versionAnswer + version}
}

// AnsweredVersion finds a VersionVerdict in the message with which a server has refused the check.
func AnsweredVersion(refusal string) (version string, found bool) {
	_, version, found = strings.Cut(refusal, versionAnswer)
	return version, found
}
