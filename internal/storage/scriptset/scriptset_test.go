package scriptset

import (
	"slices"
	"testing"
)

func TestTrim(t *testing.T) {
	var s Set
	for _, name := range []string{"pinned", "used", "old", "older", "newest"} {
		s.Put(name, name)
	}
	s.Use("used")
	s.Use("newest")
	pinned := func(sha string) bool { return sha == "pinned" }
	if got := s.Trim(16, pinned); !slices.Equal(got, []string{"old", "older"}) || s.Bytes() != 16 {
		t.Errorf("removed %q, %d bytes are left", got, s.Bytes())
	}
	s.Use("newest")
	if s.Trim(0, pinned); !slices.Equal(slices.Sorted(s.Sources()), []string{"newest", "pinned"}) {
		t.Errorf("kept %q", slices.Collect(s.Sources()))
	}
	if s.Clear(); s.Len() != 0 || s.Bytes() != 0 || s.Clears() != 1 || s.Has("pinned") {
		t.Errorf("after Clear: %d scripts, %d bytes", s.Len(), s.Bytes())
	}
}
