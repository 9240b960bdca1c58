package snapshot

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/aof"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/text/advice"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
)

// A cluster has one file for each shard, and an import of only some of them would look like a success. Two checks
// notice that. The files of a Redoubt snapshot are compared with the manifest in their folder. Other files, and ours
// without a manifest, do not say how many they are, but the keys of a missing one leave its slots empty.

// ErrIncompleteSet means that the files of an import lack some shard of their cluster.
var ErrIncompleteSet = errors.New("the set of files is incomplete")

// incompleteSet returns an ErrIncompleteSet with its evidence and the advice.
func incompleteSet(evidence string) error {
	return fmt.Errorf("%w: %s. Name the files of all shards, or use %w to import only these", ErrIncompleteSet, evidence, advice.AllowIncomplete)
}

// shardFile matches the name of a file in a snapshot's folder, which may have been compressed since.
var shardFile = regexp.MustCompile(`^(\d{4}\.rdb)(\.gz)?$`)

// CheckSet compares files, given by path or URI, with the manifests in their folders. listed reports that the
// manifests account for all files, which makes the set complete. read returns nil for a manifest that is not to be had.
//
// Errors: ErrIncompleteSet, and those of read.
func CheckSet(files []string, read func(manifest string) ([]byte, error)) (listed bool, _ error) {
	var folders []string
	given := map[string][]string{}
	listed = true
	for _, file := range files {
		folder, name := path.Split(file)
		match := shardFile.FindStringSubmatch(name)
		if match == nil {
			listed = false
			continue
		}
		if given[folder] == nil {
			folders = append(folders, folder)
		}
		given[folder] = append(given[folder], match[1])
	}
	for _, folder := range folders {
		stored, err := read(folder + bucketkeys.ManifestFile)
		if err != nil {
			return false, fmt.Errorf("read the manifest of the files: %w", err)
		}
		var m Manifest
		if json.Unmarshal(stored, &m) != nil || m.check(m.Name) != nil {
			// The files may be all that is left of their snapshot, so they stay importable.
			listed = false
			continue
		}
		missing, unlisted := m.compareFiles(given[folder])
		if len(missing) > 0 {
			return false, incompleteSet(fmt.Sprintf("it lacks %d of the %d files of snapshot %s, such as %s%s",
				len(missing), len(m.Shards), m.Name, folder, missing[0]))
		}
		listed = listed && !unlisted
	}
	return listed, nil
}

// compareFiles returns the names that a complete set needs besides the given ones, and whether any of those is not
// the snapshot's.
func (m *Manifest) compareFiles(given []string) (missing []string, unlisted bool) {
	var all []string
	for i := range m.Shards {
		all = append(all, path.Base(m.Shards[i].RDB.Key))
	}
	unlisted = slices.ContainsFunc(given, func(name string) bool { return !slices.Contains(all, name) })
	if !m.hasAllShards() { // each file is a database of its own
		return nil, unlisted
	}
	return slices.DeleteFunc(all, func(name string) bool { return slices.Contains(given, name) }), unlisted
}

// ReadStoredManifest reads an object for CheckSet.
func ReadStoredManifest(ctx context.Context, store *s3segments.Store, key string) ([]byte, error) {
	stored, err := store.GetRange(ctx, key, 0, maxManifest)
	if errors.Is(err, s3segments.ErrNotFound) || Classify(err).OfObject() {
		return nil, nil
	}
	return stored, err
}

// readLocalManifest reads a file for CheckSet.
func readLocalManifest(name string) ([]byte, error) {
	f, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close() // only read from
	return io.ReadAll(io.LimitReader(f, maxManifest))
}

// checkSources is CheckSet for local files.
func checkSources(sources []aof.Source) (listed bool, _ error) {
	var files []string
	for _, s := range sources {
		files = append(files, s.Files...)
	}
	return CheckSet(files, readLocalManifest)
}

const (
	// foreignKeys is how many keys without a hash tag the files of another server need before an empty range counts.
	foreignKeys = 2000
	// emptyRangeFactor is how many times as wide as the average distance between used slots an empty range must be.
	// Random keys leave such a range with a probability below 1e-23. Numbered keys are less even, and reach about 20.
	emptyRangeFactor = 64
)

// coverage records the slots that the keys of an import's inputs fall into. A nil coverage records nothing.
type coverage struct {
	inputs []slot.Set
	// Only keys without a hash tag spread over all slots.
	untagged      int
	untaggedSlots slot.Set

	own       bool // Redoubt has written one of the files
	clustered bool // one of them says that it is of a node in cluster mode
}

// nextInput begins an input.
func (c *coverage) nextInput() {
	if c != nil {
		c.inputs = append(c.inputs, slot.Set{})
	}
}

func (c *coverage) addKey(key []byte) {
	if c == nil {
		return
	}
	n := slot.Of(key)
	c.inputs[len(c.inputs)-1].Add(n)
	if bytes.IndexByte(key, '{') < 0 {
		c.untagged++
		c.untaggedSlots.Add(n)
	}
}

func (c *coverage) addFile(info *aof.Info) {
	if c != nil {
		c.own = c.own || info.Snapshot != ""
		c.clustered = c.clustered || info.Clustered
	}
}

// check refuses the files of a cluster if their keys leave a range of slots empty. Error: ErrIncompleteSet.
func (c *coverage) check() error {
	if c == nil {
		return nil
	}
	var used slot.Set
	withKeys, shared := 0, false
	for _, slots := range c.inputs {
		if !slots.Empty() {
			withKeys++
		}
		shared = shared || !used.Intersect(slots).Empty()
		used = used.Union(slots)
	}
	// Before Redis 7.4 a file does not say that it is of a cluster, but only shards have no slot in common.
	ofCluster := c.clustered || (withKeys > 1 && !shared)
	if !c.own && (!ofCluster || c.untagged < foreignKeys) {
		return nil
	}
	var empty []string
	spread := c.untaggedSlots.Len()
	for _, r := range slot.All().Minus(used).Ranges() {
		if (r.Last-r.First+1)*spread >= emptyRangeFactor*slot.Count {
			empty = append(empty, r.String())
		}
	}
	if len(empty) == 0 {
		return nil
	}
	return incompleteSet("the files come from a cluster, but have no key in the slots " + strings.Join(empty, ","))
}
