package gigabytes

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/test/buckets"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// site is everything that runs at one size.
type site struct {
	plan
	network        *cluster.Network
	eastS3, westS3 *stores.S3
	east           *region
	west           *region        // nil outside the steps that need it
	source         *testenv.Redis // has the original data, during the first steps

	data         dataset
	original     digest
	largestValue int64
	shopIsIntact bool // it has the original data, in one shard with a replica
	hasSnapshot  bool
	hasStandby   bool
}

func newSite(t *testing.T, p plan) *site {
	s := &site{plan: p, network: cluster.NewNetwork(t), data: newDataset(p.Size)}
	s.eastS3, _ = s.network.StartS3()
	s.westS3, _ = s.network.StartS3()
	s.east = startRegion(t, p, "east", p.East, s.eastS3, mirrorFlags(t, s.westS3))
	s.east.servers[0].AwaitOutput("server ls", "Redundant", "(voter ready.*){3}")

	s.east.run(t, "cluster create neighbour --acl-name %s --node-memory %d --wait", username, neighbourMemory)
	s.east.noteIdleMemory(t)
	return s
}

func tempFile(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// mirrorFlags make another region's bucket known as the mirror store "other".
func mirrorFlags(t *testing.T, other *stores.S3) []string {
	return []string{"--control-config", tempFile(t, fmt.Sprintf("mirror-store: %q", "other="+buckets.OnS3(other).MirrorStore("prod")))}
}

func (s *site) regions() []*region {
	if s.west == nil {
		return []*region{s.east}
	}
	return []*region{s.east, s.west}
}

func (s *site) runSteps(t *testing.T) {
	for i, g := range groups {
		selected := slices.DeleteFunc(slices.Clone(g.steps), func(st step) bool { return !s.selects(st.name) })
		// The first group creates the original, with which every step compares.
		if len(selected) == 0 && i > 0 {
			continue
		}
		t.Run(g.name, func(t *testing.T) {
			if g.prepare != nil {
				g.prepare(s, t)
			}
			for _, st := range selected {
				t.Run(st.name, func(t *testing.T) { s.runStep(t, st) })
			}
		})
		if s.original == (digest{}) {
			t.Fatal("there is no original data")
		}
	}
}

func (s *site) runStep(t *testing.T, st step) {
	tr := &trial{site: s, t: t, result: result{Step: st.name, Size: s.Size, LargestValue: s.largestValue, Failure: "failed"}}
	defer func() {
		// The step may have ended with t.Fatal.
		if t.Failed() {
			for _, r := range s.regions() {
				events, _ := r.try("event ls")
				t.Log(events)
			}
		} else {
			tr.result.Failure = ""
		}
		t.Logf("| %s | in `%s` %q", tr.result.cells(), tr.result.Peak.Process, tr.result.problems(result{}))
		s.save(t, tr.result)
	}()
	st.run(tr)
}

// startSource writes the original data to a Redis server.
func (s *site) startSource(t *testing.T) {
	s.source = testenv.StartRedis(t, "--repl-diskless-sync-delay", "0")
	c := dialRedis(t, s.source)
	must(t, s.data.writeTo(t.Context(), c))

	for _, key := range largeKeys {
		size, err := c.MemoryUsage(t.Context(), key, 0).Result()
		must(t, err)
		s.largestValue = max(s.largestValue, size)
	}
	original, err := readDigest(t.Context(), c)
	must(t, err)
	s.original = original
	t.Logf("the data has %d keys, and its largest value %.1f MB", original.Keys, float64(s.largestValue)/1e6)
}

// createEmptyShop replaces what an earlier step may have left.
func (s *site) createEmptyShop(t *testing.T) {
	s.shopIsIntact = false
	s.east.deleteCluster(t, "shop")
	s.east.run(t, "cluster create shop --acl-name %s --node-memory %d --wait", username, nodeMemory(s.Size, 1))
}

// needShop writes the data to a new shop if the import was not selected, or if a step has failed to bring it back.
func (s *site) needShop(t *testing.T) {
	if s.shopIsIntact {
		return
	}
	s.createEmptyShop(t)
	must(t, s.data.writeTo(t.Context(), s.east.dial(t, "shop")))
	s.shopIsIntact = true
}

// trial is one run of a step.
type trial struct {
	*site
	t      *testing.T
	result result
}

// compare ends the step unless a server or cluster has the original data.
func (tr *trial) compare(c redis.UniversalClient) {
	tr.t.Helper()
	got, err := readDigest(tr.t.Context(), c)
	must(tr.t, err)
	if got != tr.original {
		tr.result.Failure = "different data"
		tr.t.Fatalf("the digest is %+v, and that of the original %+v", got, tr.original)
	}
}

// compareCluster also checks that the data is spread over the given number of shards.
func (tr *trial) compareCluster(r *region, name string, shards int) {
	tr.t.Helper()
	all := r.status(tr.t, name).Shards
	if len(all) != shards || slices.ContainsFunc(all, func(s spec.ShardStatus) bool { return s.Slots == "" }) {
		tr.t.Fatalf("%s should have %d shards with slots: %+v", name, shards, all)
	}
	tr.compare(r.dial(tr.t, name))
}
