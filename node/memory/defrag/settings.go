package defrag

// Settings are activedefrag and the active-defrag-* settings. The engine's lock guards them.
type Settings struct {
	Enabled     bool
	IgnoreBytes int64
	// The thresholds are recoverable memory as a percentage of the memory in use.
	ThresholdLower, ThresholdUpper int64
	// The percentages of time to spend at those thresholds.
	CycleMin, CycleMax int64
}

// purging returns the settings that MEMORY PURGE works with.
func (s Settings) purging() Settings {
	return Settings{Enabled: true, IgnoreBytes: 1, ThresholdLower: 1, CycleMin: s.CycleMax, CycleMax: s.CycleMax}
}

// effort returns the percentage of time to spend on defragmentation, or 0. Work that is running continues down to
// half of what starts it. Its effort does not fall, so that the last part does not take the longest.
func (s Settings) effort(recoverable, used, running int64) int64 {
	least := max(s.IgnoreBytes, used*s.ThresholdLower/100)
	if running > 0 {
		least -= least / 2
	}
	if !s.Enabled || recoverable < least {
		return 0
	}
	percent := 100 * recoverable / max(used, 1)
	effort := s.CycleMin + (percent-s.ThresholdLower)*(s.CycleMax-s.CycleMin)/max(s.ThresholdUpper-s.ThresholdLower, 1)
	return min(max(effort, s.CycleMin, running), s.CycleMax)
}
