package keyspace

import (
	"slices"
	"strconv"
)

// IndexBuild is what a shard's primary has decided about the first build of an index, which must fit in maxmemory.
type IndexBuild struct {
	State IndexState
	// Fallback is the number of Args that were accepted before FT.ALTER added more, while the state is IndexPending
	// or IndexFailed. It is 0 for a new index.
	Fallback int
}

// IndexState is the state of an IndexBuild.
type IndexState uint8

const (
	// IndexAccepted means that every node builds the index, whatever memory that takes.
	IndexAccepted IndexState = iota
	// IndexPending means that the primary has not decided yet.
	IndexPending
	// IndexFailed means that the index did not fit.
	IndexFailed
	// IndexReverted is IndexAccepted after an FT.ALTER that did not fit has been undone.
	IndexReverted
)

// indexStateNames are stored in the log and in snapshots.
var indexStateNames = []string{"accepted", "pending", "failed", "reverted"}

func (s IndexState) String() string { return indexStateNames[s] }

// Accepted reports whether the index may be searched.
func (b IndexBuild) Accepted() bool { return b.State == IndexAccepted || b.State == IndexReverted }

// MustRevert reports whether an FT.ALTER has failed and is not undone yet.
func (b IndexBuild) MustRevert() bool { return b.State == IndexFailed && b.Fallback > 0 }

// Words is the stored form of the build of an index; see Indexes.LoadBuild.
func (b IndexBuild) Words(name string) []string {
	return []string{name, b.State.String(), strconv.Itoa(b.Fallback)}
}

// AcceptedArgs returns the part of Args that maxmemory cannot make fail.
func (d *IndexDefinition) AcceptedArgs() []string {
	if d.Build.Accepted() {
		return d.Args
	}
	return d.Args[:d.Build.Fallback]
}

// LoadBuild applies IndexBuild.Words, and reports whether they are valid.
func (x *Indexes) LoadBuild(words []string) bool {
	if len(words) != 3 {
		return false
	}
	d, state := x.Get(words[0]), slices.Index(indexStateNames, words[1])
	fallback, err := strconv.Atoi(words[2])
	if d == nil || state < 0 || err != nil || fallback < 0 || fallback >= len(d.Args) {
		return false
	}
	x.Put(&IndexDefinition{Name: d.Name, Args: d.Args, Build: IndexBuild{IndexState(state), fallback}})
	return true
}
