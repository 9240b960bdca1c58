package testenv

import (
	"flag"
	"runtime"
	"strconv"
	"testing"
)

// skippingTB is a fakeTB that can skip.
type skippingTB struct {
	fakeTB
	skipped bool
}

func (s *skippingTB) Skip(...any) {
	s.skipped = true
	runtime.Goexit()
}

func TestOnlyTheShortTiersSkipAndOnlyForOtherTools(t *testing.T) {
	NeedsPrograms(t)
	defer flag.Set("test.short", strconv.FormatBool(testing.Short()))
	if err := flag.Set("test.short", "false"); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		tier, tool      string
		skipped, failed bool
	}{
		{CoreTier, "sh", false, false},
		{CoreTier, "terraform", true, false},
		{CoreTier, string(Redis8), true, false},
		{CoreTier, "no-such-program", true, false},
		{QuickTier, "terraform", true, false},
		{CITier, "no-such-program", false, true},
		{"", "no-such-program", false, true},
	} {
		t.Setenv(TierVar, c.tier)
		var tb skippingTB
		tb.run(func() { Tool(&tb, c.tool) })
		if tb.skipped != c.skipped || tb.Failed() != c.failed {
			t.Errorf("%s in tier %q: skipped %v, failed %v; want %v, %v", c.tool, c.tier, tb.skipped, tb.Failed(), c.skipped, c.failed)
		}
	}
}
