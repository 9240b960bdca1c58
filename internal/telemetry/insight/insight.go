// Package insight is what a node tells an observer about itself: its recent figures, its slow log,
// and its largest and most used keys.
//
// The observer sends a Question and gets a Report, each a line of JSON, as often as it likes. Unknown
// fields are ignored, so versions may differ. Keys and arguments are shortened and printable: they
// are for people, and not meant to be decoded. The API passes these types on as they are.
package insight

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/text/printable"
)

const (
	// Step is the time between two samples.
	Step = 2 * time.Second
	// Kept is how many samples a node keeps: a quarter of an hour.
	Kept = 450
	// Top is how many entries a list of keys, slow commands or terms has at most.
	Top = 20
	// maxName is how many bytes of a name are shown.
	maxName = 128
)

// Question asks for a Report.
type Question struct {
	Since int64 `json:"since"` // only samples after this Sample.Time
	// Keys asks for Report.Keys, and has the node count the use of keys for a while.
	Keys bool `json:"keys,omitempty"`
	// Search, with Keys, has it look for its largest keys as well.
	Search bool `json:"search,omitempty"`
	// Slots asks for Report.Slots.
	Slots bool `json:"slots,omitempty"`
	// Indexes asks for Report.Indexes.
	Indexes bool `json:"indexes,omitempty"`
	// Vitals asks for Report.Vitals.
	Vitals bool `json:"vitals,omitempty"`
	// CheckLog has a primary check its log in object storage now. Later Vitals have the result.
	CheckLog bool `json:"check_log,omitempty"`
}

// Report is a node's answer.
type Report struct {
	Applied   uint64   `json:"applied"` // last committed entry that its data holds
	MaxMemory int64    `json:"max_memory"`
	HeadLimit int64    `json:"head_limit"`
	Busy      bool     `json:"busy,omitempty"` // a command keeps it from taking samples
	Troubles  []string `json:"troubles,omitempty"`
	Terms     []Term   `json:"terms,omitempty"`   // the last that this process has led, oldest first
	Samples   []Sample `json:"samples,omitempty"` // oldest first
	Keys      *Keys    `json:"keys,omitempty"`    // nil: not asked for, or the node is busy

	Slots   *SlotUsage `json:"slots,omitempty"`   // nil: not asked for, or the node is not in cluster mode
	Indexes []Index    `json:"indexes,omitempty"` // as of the last sample, by name
	Vitals  *Vitals    `json:"vitals,omitempty"`  // nil: not asked for, or the node is of an earlier version
}

// Index is a node's part of a search index.
type Index struct {
	Name           string  `json:"name"`
	State          string  `json:"state"`    // ready, building, failed, reverted or unreadable
	Progress       float64 `json:"progress"` // of the build, from 0 to 1
	Documents      int     `json:"documents"`
	Bytes          int64   `json:"bytes"`
	Failures       int64   `json:"failures"` // writes that left a document out
	PendingVectors int     `json:"pending_vectors"`
}

// SlotUsage is what each slot of a node's shard takes. The lists are in the order of the slots.
type SlotUsage struct {
	Slots    slot.Set `json:"slots"`
	Memory   []int64  `json:"memory"`         // bytes, with a share of the search indexes
	Commands []int64  `json:"commands"`       // since the node started
	Busy     string   `json:"busy,omitempty"` // why no slot can move now
	Keys     int64    `json:"keys,omitempty"` // in all of the slots
	// Stalled is the seconds since each move from this primary's shard last advanced, by the ID of its request.
	Stalled map[string]float64 `json:"stalled,omitempty"`
}

// Term is a time as primary.
type Term struct {
	Epoch int64     `json:"epoch"`
	Began time.Time `json:"began"`
}

// Sample is what a node did during a Step, and how it stood at the end. Rates are per second. Durations
// are in seconds, and absent when there was nothing to time.
type Sample struct {
	Time       int64   `json:"time"` // Unix milliseconds, a multiple of Step
	Primary    bool    `json:"primary,omitempty"`
	Commands   float64 `json:"commands"`
	Errors     float64 `json:"errors"`
	BytesIn    float64 `json:"bytes_in"`
	BytesOut   float64 `json:"bytes_out"`
	CommandP50 float64 `json:"command_p50,omitempty"`
	CommandP99 float64 `json:"command_p99,omitempty"`
	CommitP50  float64 `json:"commit_p50,omitempty"`
	CommitP99  float64 `json:"commit_p99,omitempty"`
	Lag        uint64  `json:"lag"` // entries that a replica has heard of and not applied
	HeadBytes  int64   `json:"head_bytes"`
	DataBytes  int64   `json:"data_bytes"`
	Keys       int     `json:"keys"`
	Clients    int     `json:"clients"`
	// Hits and Misses are lookups of keys by reading commands. These four are absent from an older node's samples.
	Hits    *float64 `json:"hits,omitempty"`
	Misses  *float64 `json:"misses,omitempty"`
	Evicted *float64 `json:"evicted,omitempty"`
	Expired *float64 `json:"expired,omitempty"`
	// ByCommand has the rates of the Top most frequent commands.
	ByCommand map[string]float64 `json:"by_command,omitempty"`
}

// Busiest returns the Top highest rates, without those that are zero.
func Busiest(rates map[string]float64) map[string]float64 {
	names := slices.SortedFunc(maps.Keys(rates), func(a, b string) int { return cmp.Or(cmp.Compare(rates[b], rates[a]), cmp.Compare(a, b)) })
	top := map[string]float64{}
	for _, name := range names[:min(len(names), Top)] {
		if rates[name] > 0 {
			top[name] = rates[name]
		}
	}
	return top
}

// Append returns the newest Kept of both. It changes neither, so readers may keep what they have.
// After a clock was set back, the samples that now lie ahead are dropped.
func Append(samples []Sample, more ...Sample) []Sample {
	if len(more) == 0 {
		return samples
	}
	ahead := After(samples, more[0].Time-1)
	all := slices.Concat(samples[:len(samples)-len(ahead)], more)
	return all[max(0, len(all)-Kept):]
}

// After returns the samples that are later than since.
func After(samples []Sample, since int64) []Sample {
	i := len(samples)
	for i > 0 && samples[i-1].Time > since {
		i--
	}
	return samples[i:]
}

// Keys is the part of a report that holds users' data.
type Keys struct {
	Slow []Slow `json:"slow,omitempty"` // newest first
	// SlowerThan is slowlog-log-slower-than in seconds; negative: nothing is logged.
	SlowerThan float64  `json:"slower_than"`
	Hot        []HotKey `json:"hot,omitempty"`
	Large      *Search  `json:"large,omitempty"`
}

// Slow is an entry of the slow log.
type Slow struct {
	Time      time.Time `json:"time"`
	Took      float64   `json:"took"` // seconds
	Command   string    `json:"command"`
	Arguments []string  `json:"arguments,omitempty"`
	Client    string    `json:"client,omitempty"` // address and name
}

// Anonymous returns a copy without keys' names, arguments and clients. It names the fields that
// stay, so that a new one is hidden until somebody decides otherwise.
func (k *Keys) Anonymous() *Keys {
	if k == nil {
		return nil
	}
	out := &Keys{SlowerThan: k.SlowerThan}
	for _, s := range k.Slow {
		out.Slow = append(out.Slow, Slow{Time: s.Time, Took: s.Took, Command: s.Command})
	}
	for _, h := range k.Hot {
		out.Hot = append(out.Hot, HotKey{DB: h.DB, Reads: h.Reads, Writes: h.Writes})
	}
	if s := k.Large; s != nil {
		out.Large = &Search{Seen: s.Seen, Ended: s.Ended}
		for _, l := range s.Keys {
			out.Large.Keys = append(out.Large.Keys, LargeKey{DB: l.DB, Type: l.Type, Bytes: l.Bytes, Elements: l.Elements})
		}
	}
	return out
}

// Shown is a name of any length and content as people may see it.
func Shown[T string | []byte](name T) string {
	if len(name) <= maxName {
		return printable.Line(string(name))
	}
	return fmt.Sprintf("%s... (%d more bytes)", printable.Line(string(name[:maxName])), len(name)-maxName)
}
