package clients

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	// jobDigits is the length of the number with which a job begins.
	jobDigits = 8
	// lastJob makes a worker exit.
	lastJob = "exit"
	// workerPatience is how long a worker or producer waits for a reply. Neither retries.
	workerPatience = 5 * time.Minute
)

var (
	jobSizes   = []int{100, 2_000, 20_000, 70_000, 400_000, 400_000}
	jobPadding = strings.Repeat("j", 400_000)
)

func numberedJob(n int) string {
	return fmt.Sprintf("%0*d", jobDigits, n) + jobPadding[:jobSizes[n%len(jobSizes)]-jobDigits]
}

// workforce is many workers that each wait in BRPOP, so a lost reply is a lost job.
type workforce struct {
	t       *testing.T
	db      redis.UniversalClient
	queues  []string
	workers int
	pushed  int

	mu        sync.Mutex
	delivered map[int]int // how often, by job
	errors    []error
}

// workerCount is small unless `make crashes` runs the test.
func workerCount() int {
	if *throughSidecar {
		return 1000
	}
	return 200
}

func (w *workforce) fail(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.errors = append(w.errors, err)
}

func (w *workforce) work(queue string) {
	for w.t.Context().Err() == nil {
		popped, err := w.db.Do(w.t.Context(), "BRPOP", queue, 0).StringSlice()
		if err != nil {
			w.fail(fmt.Errorf("a worker: %w", err))
			return
		}
		job := popped[1]
		if job == lastJob {
			return
		}

		n, err := strconv.Atoi(job[:jobDigits])
		if err != nil || job != numberedJob(n) {
			w.fail(fmt.Errorf("a worker got %.20q, of %d bytes", job, len(job)))
			return
		}
		w.mu.Lock()
		w.delivered[n]++
		w.mu.Unlock()
	}
}

// push starts a producer for each of n jobs. They use the queues in turn, with a suffix.
func (w *workforce) push(producers *sync.WaitGroup, n int, suffix string) {
	for range n {
		number := w.pushed
		queue := w.queues[number/len(jobSizes)%len(w.queues)] + suffix
		w.pushed++
		producers.Go(func() {
			if err := w.db.LPush(w.t.Context(), queue, numberedJob(number)).Err(); err != nil {
				w.fail(fmt.Errorf("a producer: %w", err))
			}
		})
	}
}

// awaitDelivered also returns once a client has failed.
func (w *workforce) awaitDelivered(jobs int) {
	testenv.Eventually(w.t, workerPatience, "jobs to be delivered", func(context.Context) error {
		w.mu.Lock()
		defer w.mu.Unlock()
		if len(w.delivered) < jobs && len(w.errors) == 0 {
			return fmt.Errorf("%d of %d", len(w.delivered), jobs)
		}
		return nil
	})
}

// round wakes all workers at once, while producers push half as many jobs again. fault interrupts both.
func (w *workforce) round(rng *rand.Rand, fault func()) {
	const staged = ":staged"
	var producers sync.WaitGroup
	before := w.pushed
	w.push(&producers, w.workers, staged)
	producers.Wait()

	for _, queue := range w.queues {
		producers.Go(func() {
			if err := w.db.Rename(w.t.Context(), queue+staged, queue).Err(); err != nil {
				w.fail(fmt.Errorf("a rename: %w", err))
			}
		})
	}
	w.awaitDelivered(before + 1)
	producers.Wait() // a rename would overwrite later jobs
	w.push(&producers, w.workers/2, "")
	w.awaitDelivered(before + rng.IntN(w.workers/2))
	fault()
	producers.Wait()
	w.awaitDelivered(w.pushed)
}

// countJobs runs one round without a fault, and then some in which crash kills a primary. crash returns how to repair that.
func countJobs(t *testing.T, db redis.UniversalClient, queues []string, crash func(round int) (repair func())) {
	w := &workforce{t: t, db: db, queues: queues, workers: workerCount(), delivered: map[int]int{}}
	var workers sync.WaitGroup
	for i := range w.workers {
		workers.Go(func() { w.work(queues[i%len(queues)]) })
	}

	rng := rand.New(rand.NewPCG(testenv.Seed(t, 1), 0))
	w.round(rng, func() {})
	crashes, rounds := 0, max(1, testenv.Rounds(t, 10)/5) // a round writes up to 220 MB
	for ; crashes < rounds && w.healthy(); crashes++ {
		var repair func()
		w.round(rng, func() { repair = crash(crashes) })
		repair()
	}

	for i := range w.workers {
		must(t, db.LPush(t.Context(), queues[i%len(queues)], lastJob).Err())
	}
	workers.Wait()
	t.Logf("%d workers, %d crashes", w.workers, crashes)
	w.checkCount()
}

func (w *workforce) healthy() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.errors) == 0
}

// checkCount requires that each pushed job was delivered or is queued, exactly once. The workers have exited.
func (w *workforce) checkCount() {
	queued := map[int]int{}
	for _, queue := range w.queues {
		jobs, err := w.db.LRange(w.t.Context(), queue, 0, -1).Result()
		must(w.t, err)
		for _, job := range jobs {
			if job != lastJob {
				n, err := strconv.Atoi(job[:jobDigits])
				must(w.t, err)
				queued[n]++
			}
		}
	}

	lost, repeated := 0, 0
	for n := range w.pushed {
		if times := w.delivered[n] + queued[n]; times == 0 {
			lost++
		} else if times > 1 {
			repeated++
		}
	}
	w.t.Logf("%d jobs pushed, %d delivered, %d queued", w.pushed, len(w.delivered), len(queued))
	if lost > 0 || repeated > 0 || len(w.errors) > 0 {
		w.t.Errorf("%d jobs are lost and %d repeated; %d clients failed: %v", lost, repeated, len(w.errors), w.errors[:min(3, len(w.errors))])
	}
}

// Behind a sidecar, many workers that pop at once lose no job, with and without crashes.
func TestCrashesAreInvisibleToManyWorkers(t *testing.T) {
	testenv.Extended(t)
	c := cluster.Start(t, clusterName, 1)
	c.AddNodes(2, cluster.NodeOptions{})
	sidecar := c.StartSidecar()
	defer logResumptions(t, sidecar)
	o := c.ClientOptions(sidecar.Addr)
	o.PoolSize, o.MaxRetries = 3*workerCount(), -1
	o.DialTimeout, o.ReadTimeout, o.WriteTimeout = workerPatience, workerPatience, workerPatience
	db := redis.NewClient(o)
	defer db.Close()

	countJobs(t, db, []string{"{q}"}, func(int) func() {
		primary := c.Primary()
		c.Crash(primary)
		return func() { c.Restart(primary) }
	})
}

func TestCrashesAreInvisibleToManyWorkersOfShards(t *testing.T) {
	testenv.Exhaustive(t)
	c := startSidecarCluster(t)
	defer logResumptions(t, c.sidecar)
	db := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: []string{c.sidecar.Addr}, Username: username, Password: password, PoolSize: 3 * workerCount(), MaxRedirects: -1,
		DialTimeout: workerPatience, ReadTimeout: workerPatience, WriteTimeout: workerPatience,
	})
	defer db.Close()

	queues := []string{"{b}", "{c}", "{a}"} // one in each shard
	var primaries []*cluster.Node           // found in advance, so that a kill meets the burst
	for shard := range queues {
		primary, _ := c.settled(shard)
		primaries = append(primaries, primary)
	}
	countJobs(t, db, queues, func(round int) func() {
		shard := round % len(queues)
		primary := primaries[shard]
		primary.Kill()
		c.proxies[primary].Cut()
		c.EndTerm(primary)
		return func() {
			c.proxies[primary].Heal()
			primary.Restart()
			primaries[shard], _ = c.settled(shard)
		}
	})
}
