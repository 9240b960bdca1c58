package defrag

import "testing"

func TestEffort(t *testing.T) {
	usual := Settings{Enabled: true, IgnoreBytes: 10, ThresholdLower: 5, ThresholdUpper: 20, CycleMin: 1, CycleMax: 25}
	disabled, inverted := usual, usual
	disabled.Enabled = false
	inverted.ThresholdUpper, inverted.CycleMin = 5, 50
	for name, c := range map[string]struct {
		Settings
		recoverable, used, running, want int64
	}{
		"too few bytes":       {usual, 9, 10, 0, 0},
		"too small a share":   {usual, 49, 1000, 0, 0},
		"lower threshold":     {usual, 50, 1000, 0, 1},
		"between":             {usual, 100, 1000, 1, 9},
		"nothing in use":      {usual, 100, 0, 0, 25},
		"continues":           {usual, 25, 1000, 9, 9},
		"stops":               {usual, 24, 1000, 9, 0},
		"maximum was lowered": {usual, 100, 1000, 80, 25},
		"disabled":            {disabled, 900, 1000, 9, 0},
		"purge":               {disabled.purging(), 10, 1000, 0, 25},
		"purge ends":          {disabled.purging(), 0, 0, 25, 0},
		"inverted ranges":     {inverted, 900, 1000, 0, 25},
	} {
		if got := c.effort(c.recoverable, c.used, c.running); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
