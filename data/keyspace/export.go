package keyspace

import "encoding/json"

// ExportEntry is the name under which an Import holds an ExportStop instead of sources.
const ExportEntry = "export:"

// ExportStop records that a shard's writes are stopped for a switch to another server.
type ExportStop struct {
	ID    string `json:"id"`    // of the switch
	Until int64  `json:"until"` // Unix milliseconds at which writes resume, unless the stop is committed
	// Target is the address of the server that may have been promoted, and History its replication ID before that.
	Target  string `json:"target,omitempty"`
	History string `json:"history,omitempty"`
	// Inherited means that an earlier switch has committed the stop.
	Inherited bool `json:"inherited,omitempty"`
}

// Committed reports whether the other server may have been promoted. s may be nil.
func (s *ExportStop) Committed() bool { return s != nil && s.Target != "" }

// String is the stored form.
func (s *ExportStop) String() string {
	text, _ := json.Marshal(s) // of strings and numbers
	return string(text)
}

// ParseExportStop reads the stored form. A malformed record counts as committed, so it never expires.
func ParseExportStop(text string) *ExportStop {
	s := new(ExportStop)
	if json.Unmarshal([]byte(text), s) != nil {
		return &ExportStop{Target: "an unknown server", Inherited: true}
	}
	return s
}

// IsExport reports whether the state is an ExportStop, and no import.
func (im Import) IsExport() bool { return im[ExportEntry] != "" }

// ExportStop returns a copy of the stop, or nil.
func (im Import) ExportStop() *ExportStop {
	if !im.IsExport() {
		return nil
	}
	return ParseExportStop(im[ExportEntry])
}
