package insight

import "time"

// Vitals are what health checks need from a node, in place of INFO, which needs a login.
type Vitals struct {
	Time         time.Time     `json:"time"`
	DataBytes    int64         `json:"data_bytes"`
	SystemMemory int64         `json:"system_memory"`
	Policy       string        `json:"maxmemory_policy"`
	Clients      int64         `json:"clients"`
	MaxClients   int64         `json:"max_clients"`
	HeadBytes    int64         `json:"head_bytes"`
	SegmentAge   time.Duration `json:"segment_age_ns"`
	Lag          time.Duration `json:"lag_ns"`
	// MissingEntries of the sealed log are not in object storage. Only a primary knows of them.
	MissingEntries int64  `json:"missing_entries,omitempty"`
	StoreError     string `json:"store_error,omitempty"`
	StandbyError   string `json:"standby_error,omitempty"` // why a standby cannot follow its bucket
	// StoreErrorFor is how long StoreError has lasted.
	StoreErrorFor time.Duration `json:"store_error_for_ns,omitempty"`
	// SinceLogCheck is the age of MissingEntries, and the longest duration before the term's first check. Replicas and
	// older nodes omit it.
	SinceLogCheck time.Duration `json:"since_log_check_ns,omitempty"`

	// FilesLimitClients is set if the limit of open files allows no higher MaxClients.
	FilesLimitClients bool `json:"files_limit_clients,omitempty"`

	// Admits and Writes say whether a new client would be admitted, and a write be accepted. An older node omits them.
	Admits Verdict `json:"admits,omitzero"`
	Writes Verdict `json:"writes,omitzero"`
	// FailuresPerMinute is the SustainedRate of connections that were refused or closed abnormally.
	FailuresPerMinute float64 `json:"failures_per_minute,omitempty"`
	// DroppedWrites counts, since the node started, the connections that it closed at a limit before they had the reply
	// to a write. SinceDroppedWrite is the age of the last. An older node omits both.
	DroppedWrites     uint64        `json:"dropped_writes,omitempty"`
	SinceDroppedWrite time.Duration `json:"since_dropped_write_ns,omitempty"`
	// LongestWaits is, by the name of a budget that clients share, the longest wait for it that still lasts or has
	// ended in about the last minute. An older node omits it.
	LongestWaits map[string]time.Duration `json:"longest_waits_ns,omitempty"`
	// DifferingSlots counts the slots that have not moved away because their copy differed from this node's memory.
	// SinceMoveMismatch is the age of the last such copy. An older node omits both.
	DifferingSlots    int           `json:"differing_slots,omitempty"`
	SinceMoveMismatch time.Duration `json:"since_move_mismatch_ns,omitempty"`
	// KeyMismatches is, by the URL of an issuer with given keys, the age of the last login whose token none of them had
	// signed. An older node omits it.
	KeyMismatches map[string]time.Duration `json:"key_mismatches_ns,omitempty"`
}
