package restorecmd

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/app/restore"
)

func TestResultNamesTheKeysToUndo(t *testing.T) {
	for want, request := range map[string]restore.Request{
		`--exact --match 'user:*' --match 'it'\''s\?'`:        {Match: restore.Patterns{"user:*", `it's\?`}},
		`--exact --db 0 --db 3`:                               {DBs: []int{0, 3}},
		`--exact --escaped --match '\xff\n' --match 'é\\*\"'`: {Match: restore.Patterns{"\xff\n", `é\*"`}},
		`--at-seq 0.`: {},
	} {
		var result restore.Result
		var out strings.Builder
		result.Basis.Request = request
		if err := printRestoreResult(&out, result); err != nil || !strings.HasSuffix(out.String(), want+"\n") {
			t.Errorf("want %s at the end, got %v and:\n%s", want, err, out.String())
		}
	}
}
