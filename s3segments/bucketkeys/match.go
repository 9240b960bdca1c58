package bucketkeys

import (
	"regexp"
	"strings"
	"sync"
)

const (
	anyName    = `[^/]+`
	anyRecord  = anyName + `\.json`
	maybeAside = `(` + Aside + anyName + `/)?`
)

var (
	snapshotObjects = oneOf(maybeAside + Snapshots + anyName + `/(` + regexp.QuoteMeta(ManifestFile) + `|\d{4}\.rdb)`)
	otherObjects    = oneOf(
		maybeAside+Shards+`\d{4}/.+`,
		Damage+`\d{4}-\d+\.json`,
		CleanUps+anyRecord,
		Removed+anyRecord,
		Aside+anyName+`/`+anyRecord,
		Pair+`\d+\.json`,
		PairLevels+anyName+`/\d+`,
		Checks+`[A-Z2-7]{26,}/.+`,
		rolling(PairReport),
		MirrorCatalogs+anyName,
		MirrorStages+`.+`,
		MirrorControl+`/`+ControlState+anyName,
		MirrorFolder+`/`+ServerFolder+`/(`+ServerRevisions+`|`+ServerGenerations+`)`+anyName,
		rolling(MirrorHeartbeat),
		rolling(MirrorProfile),
	)
)

// rolling matches all keys of an overwritten value (package rolling).
func rolling(first string) string { return strings.TrimSuffix(first, ".json") + `(-\d{10})?\.json` }

func oneOf(patterns ...string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(` + strings.Join(patterns, "|") + `)$`) })
}

// OfSnapshot reports whether a key is a snapshot's manifest or file, even one that was set aside.
func OfSnapshot(key string) bool { return snapshotObjects().MatchString(key) }

// OfCluster reports whether a key in a cluster's folder is the cluster's own. Any other is an operator's, or belongs
// to a deployment whose --store is that folder, and must not be deleted.
func OfCluster(key string) bool { return OfSnapshot(key) || otherObjects().MatchString(key) }
