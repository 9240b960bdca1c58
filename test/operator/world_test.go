package operator

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const patience = 3 * time.Minute

const shopMemory = "256MiB"

// small are the flags of a cluster with one node per shard.
const small = "--num-replicas-per-shard 0 --node-memory 256MiB"

// A check is one of the campaign's properties.
type check string

const (
	writesCheck  check = "every acknowledged write is present, or was reported as lost"
	refusalCheck check = "a refused command changes nothing"
	backupsCheck check = "every available backup restores"
	healthCheck  check = "the printed advice returns to health"
)

// world is two regions and what the operator knows of them. Cluster shop is busy and has a standby; cluster archive is idle.
type world struct {
	*testenv.Program
	t       *testing.T
	program string
	seed    uint64
	dir     string
	journal *log.Logger // every command with its output, and where each machine logs

	brief    bool // an outage is repaired as soon as health shows it
	eastOnly bool // a benchmark needs the CPU time of the standby, the scrubs and the verification

	network    *cluster.Network
	east, west *region
	masterKey  string // the operator's copy
	password   string // of user shop, which every cluster has
	ledger     ledger
	backups    map[string]*backup
	names      int

	steps    []step
	violated check
	pauses   map[step]time.Duration // the longest of each grey fault

	// The current step.
	rand        *rand.Rand
	modifier    modifier
	cutOffFirst string          // the command to which cutOff applies
	ran         map[string]bool // its commands so far
}

func newWorld(t *testing.T, program string, seed uint64) *world {
	dir, err := os.MkdirTemp("", "operator-")
	if err != nil {
		t.Fatal(err)
	}
	return &world{
		Program: testenv.NewProgram("operator", dir), t: t, program: program, seed: seed, dir: dir,
		backups: map[string]*backup{}, ran: map[string]bool{}, pauses: map[step]time.Duration{},
	}
}

// Failed keeps the launcher from printing the log of every process. They stay in dir.
func (w *world) Failed() bool { return false }

// regions returns those that have servers.
func (w *world) regions() []*region {
	if w.eastOnly {
		return []*region{w.east}
	}
	return []*region{w.east, w.west}
}

func (w *world) removeLogs() {
	if err := os.RemoveAll(w.dir); err != nil {
		w.t.Error(err)
	}
}

// run sets the world up, and runs steps until one fails.
func (w *world) run(steps iter.Seq[step]) error {
	err := w.Catch(func() error {
		w.setUp()
		for s := range steps {
			w.runStep(s)
		}
		if w.modifier == hurried {
			w.check()
		}
		if w.eastOnly {
			return nil
		}
		w.checkBackups(true)
		w.awaitScrub()
		w.verifyNow()
		w.checkPublishedHealth()
		w.checkVerdict(w.east)
		w.checkVerdict(w.west)
		return nil
	})
	if w.Close(); err == nil && w.Program.Failed() {
		return errors.New("a process printed forbidden output, or could not be stopped")
	}
	return err
}

func (w *world) setUp() {
	journal, err := os.Create(filepath.Join(w.dir, "journal"))
	w.must(err)
	w.Cleanup(func() { journal.Close() })
	w.journal = log.New(journal, "", log.Ltime|log.Lmicroseconds|log.LUTC)
	w.t.Logf("journal: %s", journal.Name())

	w.network = cluster.NewNetwork(w)
	w.east, w.west = w.newRegions()
	if !w.eastOnly {
		settings := []string{"scrub-interval=2s", "verify-interval=3s"} // so that both run continuously
		w.east.flags, w.west.flags = cluster.MirrorArgsOn(w, w.west.bucket, settings...), cluster.MirrorArgsOn(w, w.east.bucket, settings...)
	}
	founder := w.found(w.east)
	key, err := os.ReadFile(founder.Dir.Path(home.MasterKey))
	w.must(err)
	w.masterKey = "file:" + w.file(string(key))
	mirror := ""
	if !w.eastOnly {
		w.found(w.west, "--encryption-key", w.masterKey)
		mirror = "--mirror-store other"
	}
	w.join(w.east)
	w.join(w.east)
	w.awaitHealth()

	out := w.plainly(founder, "cluster create shop --node-memory %s %s --wait", shopMemory, mirror)
	w.password = w.find(`rediss://shop:(\S+)@`, out)
	w.plainly(founder, "cluster create archive --acl-name shop --wait "+small)
	w.fillArchive()
	w.Cleanup(w.east.stopApplication)
	w.Cleanup(w.west.stopApplication)
	w.deployApplication(w.east)
	if !w.eastOnly {
		w.plainly(w.west.reachable(), "acl create inherited")
		w.createStandby()
	}
	w.await(healthCheck, "the check of refusals sees cluster shop", func(context.Context) error {
		if keys := w.east.keys(); !strings.Contains(keys["/redoubt-control/clusters/shop"], "shop") {
			return fmt.Errorf("it sees %v", keys)
		}
		return nil
	})
	w.Cleanup(w.ledger.stop)
	w.awaitHealth()
	w.plainly(founder, "snapshot create %s --cluster shop %s", w.newBackup(), founder.viaAPI())
}

// fillArchive writes directly to the node, so that its log is idle afterwards. A write through the endpoint leaves a
// reply record, whose expiry is logged one and two minutes later.
func (w *world) fillArchive() {
	w.await(healthCheck, "archive's node accepts a write", func(ctx context.Context) error {
		status, err := w.east.status(ctx, "archive")
		if err != nil {
			return err
		}
		if len(status.Shards) == 0 || len(status.Shards[0].Nodes) == 0 {
			return errors.New("it is not listed")
		}
		return w.connect(status, status.Shards[0].Nodes[0].Endpoint, func(c redis.UniversalClient) error {
			return c.Set(ctx, archiveKey, 1, 0).Err()
		})
	})
}

func (w *world) runStep(s step) {
	began := time.Now()
	w.journal.Printf("=== step %v", s)
	w.steps = append(w.steps, s)
	w.rand, w.modifier = rand.New(rand.NewPCG(w.seed, uint64(len(w.steps)))), s.modifier
	commands := Commands.Changing[s.action]
	if clear(w.ran); s.modifier == cutOff {
		// A server is started, not run, so no modifier applies to it.
		w.cutOffFirst = pick(w.rand, slices.DeleteFunc(slices.Clone(commands), func(name string) bool { return name == "server" }))
	}
	actions[s.action].run(w)
	for _, name := range commands {
		if !w.ran[name] {
			w.Fatalf("action %s did not run %q", s.action, name)
		}
	}
	if s.modifier != hurried {
		w.check()
	}
	w.t.Logf("%-28v %4.0f s, %d writes", s, time.Since(began).Seconds(), len(w.ledger.acknowledged()))
}

// check ends the faults, and runs all checks but that of refusals, which follows each command.
func (w *world) check() {
	w.awaitHealth()
	repaired := time.Now()
	w.checkWrites(w.east)
	if !w.eastOnly {
		w.checkStandby(w.west)
		w.checkBackups(false)
		w.checkScrubs()
		w.checkMemory()
		w.checkConditionsClear()
	}
	w.checkApplication(repaired)
}

func (w *world) violate(c check, format string, args ...any) {
	w.violated = c
	w.journal.Printf("=== violated: %s", c)
	w.Fatalf("violated: %s\n%s", c, fmt.Sprintf(format, args...))
}

// await polls until a condition holds. If it never does, that violates c.
func (w *world) await(c check, what string, condition func(context.Context) error) {
	var last string
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); time.Sleep(500 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second) // for one attempt
		err := condition(ctx)
		if cancel(); err == nil {
			return
		}
		if err.Error() != last {
			last = err.Error()
			w.journal.Printf("waiting until %s: %s", what, last)
		}
	}
	w.violate(c, "waited %v until %s: %s", patience, what, last)
}

func (w *world) must(err error) {
	if err != nil {
		w.Fatalf("%v", err)
	}
}

// find returns what the pattern's group matches in a command's output.
func (w *world) find(pattern, out string) string {
	match := regexp.MustCompile(pattern).FindStringSubmatch(out)
	if match == nil {
		w.Fatalf("no %s in:\n%s", pattern, out)
	}
	return match[1]
}

// newName returns a name that nothing has had.
func (w *world) newName(prefix string) string {
	w.names++
	return fmt.Sprint(prefix, w.names)
}

// file returns the path of a new file, which all machines can read.
func (w *world) file(content string) string {
	path := filepath.Join(w.dir, w.newName("file"))
	w.must(os.WriteFile(path, []byte(content), 0o600))
	return path
}
