package restorecmd

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/jobs/restore"
)

func TestResultNamesTheKeysToUndo(t *testing.T) {
	for want, request := range map[string]restore.Request{
		`--exact --match 'user:*' --match 'it'\''s\?'`:        {Match: restore.Patterns{"user:*", `it's\?`}},
		`--exact --db 0 --db 3`:                               {DBs: []int{0, 3}},
		`--exact --escaped --match '\xff\n' --match 'é\\*\"'`: {Match: restore.Patterns{"\xff\n", `é\*"`}},
		`--at-seq 0.`: {},
	} {
		var result Result
		var out strings.Builder
		result.Basis.Request = request
		if err := printRestoreResult(&out, result); err != nil || !strings.HasSuffix(out.String(), want+"\n") {
			t.Errorf("want %s at the end, got %v and:\n%s", want, err, out.String())
		}
	}
}

func TestEmptyPlanSaysThatThePatternMatchedNothing(t *testing.T) {
	const nothing = "There is nothing to restore.\n"
	for _, c := range []struct {
		match   restore.Patterns
		changed int
		want    string
	}{
		{restore.Patterns{"usr:*"}, 0, nothing + "--match 'usr:*' matched no key that has been changed or deleted since then. Check the pattern and the time.\n"},
		{restore.Patterns{"user:"}, 0, "Check the pattern and the time.\n--match compares whole keys. For a prefix, add *, as in --match 'user:*'.\n"},
		{restore.Patterns{"user:1"}, 1, nothing},
		{restore.Patterns{"*"}, 0, nothing},
		{nil, 0, nothing},
	} {
		var s restore.Summary
		var out strings.Builder
		s.Basis.Request.Match, s.Changed.Count = c.match, c.changed
		if err := printRestorePlan(&out, s); err != nil || !strings.HasSuffix(out.String(), c.want) {
			t.Errorf("%q: want %q at the end, got %v and:\n%s", c.match, c.want, err, out.String())
		}
	}
}
