package wire

// FinalizeUpgrade asks to finalize a cluster's upgrade.
type FinalizeUpgrade struct {
	After string `json:"after,omitempty"` // a duration such as 30d; "": now
}

// Finalization answers FinalizeUpgrade.
type Finalization struct {
	Level   int    `json:"level"`             // the format level that the shards may rise to
	Changed bool   `json:"changed"`           // false if no level was waiting
	Waiting string `json:"waiting,omitempty"` // what a higher level now waits for
}
