package snapshot

import (
	"cmp"
	"sync"
	"time"
)

// Phase is what long work is at.
type Phase string

// The phases. Create reads the log before the base.
const (
	PhaseSearch   Phase = "search"    // finding a moment in the log; Entries counts segments
	PhaseBase     Phase = "base"      // loading the snapshot to begin with
	PhaseImport   Phase = "import"    // reading an RDB file, in its place
	PhaseFetch    Phase = "fetch"     // reading a node's data, in its place
	PhaseReplay   Phase = "replay"    // applying the log
	PhaseMerge    Phase = "merge"     // replaying the keys that the log has changed; Entries counts passes
	PhaseSplit    Phase = "split"     // dividing the keys among a new cluster's shards
	PhaseWrite    Phase = "write"     // writing the file
	PhaseCheck    Phase = "check"     // loading the file back and comparing
	PhaseUpload   Phase = "upload"    // storing it
	PhaseReadBack Phase = "read-back" // reading what was stored
	PhaseDelete   Phase = "delete"    // clean-up
)

// activities say what each phase does.
var activities = map[Phase]string{
	PhaseSearch:   "searching for the point in time",
	PhaseBase:     "loading the base snapshot",
	PhaseImport:   "reading an RDB file",
	PhaseFetch:    "reading the node's data",
	PhaseReplay:   "replaying the log",
	PhaseMerge:    "merging the changed keys",
	PhaseSplit:    "dividing the keys among the shards",
	PhaseWrite:    "writing the file",
	PhaseCheck:    "verifying the file",
	PhaseUpload:   "uploading",
	PhaseReadBack: "verifying the upload",
	PhaseDelete:   "deleting",
}

// Activity says what the phase does, for people.
func (p Phase) Activity() string { return cmp.Or(activities[p], string(p)) }

// Progress is how far long work has come. Counts are those of the phase; a total
// of 0 is not known.
type Progress struct {
	Phase        Phase
	Shard        int
	Bytes        int64
	TotalBytes   int64
	Entries      uint64
	TotalEntries uint64
	// Share estimates how much of the whole job is done, from 0 to 1. It never decreases, and stays 0 if it is not known.
	Share float64
}

// progressEvery is how often progress is reported within a phase.
const progressEvery = 100 * time.Millisecond

// meter counts work and reports it now and then. Its methods may be called from
// several goroutines; reports come one at a time. The nil meter does nothing.
type meter struct {
	mu     sync.Mutex
	report func(Progress)
	at     Progress
	plan   plan
	last   time.Time
}

func newMeter(report func(Progress)) *meter {
	if report == nil {
		return nil
	}
	return &meter{report: report}
}

// expect announces the rest of the job, so that reports have a Share.
func (m *meter) expect(steps []step) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.plan = newPlan(steps)
}

// phase begins a phase; reports it and the end of the one before.
func (m *meter) phase(p Progress) {
	m.change(true, func(at *Progress) {
		if at.Phase != "" {
			m.report(*at)
		}
		m.plan.enter(p.Phase, p.Shard)
		p.Share = at.Share
		*at = p
	})
}

func (m *meter) bytes(n int64) { m.change(false, func(at *Progress) { at.Bytes += n }) }

// reached is bytes for a file whose parts are read side by side, and more than once.
func (m *meter) reached(offset int64) {
	m.change(false, func(at *Progress) { at.Bytes = max(at.Bytes, offset) })
}

func (m *meter) entry() { m.change(false, func(at *Progress) { at.Entries++ }) }

// steps sets the counts of a phase that counts something other than entries.
func (m *meter) steps(done, total int) {
	m.change(false, func(at *Progress) { at.Entries, at.TotalEntries = uint64(done), uint64(total) })
}

// end reports the last phase once more.
func (m *meter) end() { m.change(true, func(*Progress) {}) }

func (m *meter) change(now bool, fn func(*Progress)) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	fn(&m.at)
	m.at.Share = max(m.at.Share, m.plan.share(m.at))
	if now || time.Since(m.last) >= progressEvery {
		m.last = time.Now()
		m.report(m.at)
	}
}
