package servers

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/time/rate"

	"github.com/redoubtdb/redoubt/control/agent"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// In these tests, commands have to wait for client memory, etcd or the bucket. Their sleeps are the length of a fault
// or the pace of a client.

const (
	// smallNode has room for five replies of 5 MB. largeNode is the smallest whose segments grow into uploads in parts.
	smallNode, largeNode = "256MiB", "1GiB"

	linkRate = 400_000_000 / 8
	jobSize  = 100_000
)

// The shortest of the scenarios stands for all of them in CI.
func TestBlockingPopsWaitNextToSlowReaders(t *testing.T) {
	testenv.Extended(t)
	atEachEndpoint(t, smallNode, popsNextToSlowReaders)
}

func TestWaits(t *testing.T) {
	testenv.Exhaustive(t)
	for _, c := range []struct {
		name, memory string
		run          func(*waiting)
	}{
		{"paused workers", smallNode, pausedWorkers},
		{"hung bucket", largeNode, hungBucket},
		{"mixed readers", smallNode, mixedReaders},
		{"polling workers", smallNode, pollingWorkers},
		{"pops while etcd hangs", smallNode, popsWhileEtcdHangs},
		{"clients that leave", largeNode, clientsThatLeave},
		{"refused parts", largeNode, refusedParts},
	} {
		t.Run(c.name, func(t *testing.T) { atEachEndpoint(t, c.memory, c.run) })
	}
}

// waiting is a new installation with one node, and the clients of one of its endpoints.
type waiting struct {
	crowd
	ctx     context.Context // outlasts the test's, because a load runs until the clean-up
	machine *machine
	admin   *redis.Client

	s3          *stores.S3
	refuseParts atomic.Bool // the bucket answers 501 to CompleteMultipartUpload
	refusals    atomic.Int64
}

func atEachEndpoint(t *testing.T, nodeMemory string, run func(*waiting)) {
	if runtime.GOOS != "linux" {
		t.Skip("reads /proc")
	}
	for _, endpoint := range []string{"printed URL", "sidecar"} {
		t.Run(endpoint, func(t *testing.T) {
			m := newMachine(t, "a", testenv.Redoubt(t))
			w := &waiting{ctx: context.WithoutCancel(t.Context()), machine: m, s3: stores.StartVersityGW(t)}
			bucket := bucketThrough(t, w.s3, w.forwardToBucket)
			lease := tempFile(t, "node-config: "+tempFile(t, "lease-ttl: 30s"))
			m.Start(m.InitArgs(w.s3, "--store-endpoint", bucket, "--agent-config", lease, "--memory", "4GiB")...).AwaitReady()

			options := *m.createShop("--node-memory", nodeMemory, "--num-replicas-per-shard", "0").options
			relay := agent.RelayIn(m.Dir.Path(home.Agent)).PID()
			if endpoint == "sidecar" {
				local, sidecar := m.startSidecar(testenv.Redoubt(t), options)
				options, relay = local, sidecar.PID()
			}
			w.crowd = crowd{t: t, options: options, scale: 1}
			w.admin = w.connect(1)[0]

			defer w.measure(relay)()
			run(w)
			if evicted := w.info("evicted_clients"); evicted != 0 {
				t.Errorf("evicted_clients is %d", evicted)
			}
		})
	}
}

func (w *waiting) forwardToBucket(r *http.Request) (*http.Response, error) {
	if w.refuseParts.Load() && r.Method == http.MethodPost && r.URL.Query().Has("uploadId") {
		w.refusals.Add(1)
		return &http.Response{StatusCode: http.StatusNotImplemented, Header: http.Header{"X-Amz-Request-Id": {"1"}}, Body: http.NoBody}, nil
	}
	return http.DefaultTransport.RoundTrip(r)
}

// infoField returns a number from a section of INFO, or from any default section.
func infoField(ctx context.Context, db *redis.Client, name string, section ...string) (int, error) {
	text, err := db.Info(ctx, section...).Result()
	if err != nil {
		return 0, err
	}
	_, value, _ := strings.Cut(text, "\n"+name+":")
	value, _, _ = strings.Cut(value, "\r")
	return strconv.Atoi(value)
}

func (w *waiting) info(name string, section ...string) int {
	w.t.Helper()
	n, err := infoField(w.ctx, w.admin, name, section...)
	must(w.t, err)
	return n
}

// awaitInfo waits until a field of INFO satisfies ok.
func (w *waiting) awaitInfo(section, name string, ok func(int) bool) {
	w.t.Helper()
	testenv.Eventually(w.t, patience, name, func(ctx context.Context) error {
		n, err := infoField(ctx, w.admin, name, section)
		if err == nil && !ok(n) {
			return fmt.Errorf("it is %d", n)
		}
		return err
	})
}

// repeat has each client repeat a request, which must not fail, until stop is called. That closes the clients.
func (c crowd) repeat(n int, pause time.Duration, request func(*redis.Client) error) (stop func()) {
	clients := c.connect(n)
	var stopped atomic.Bool
	var running sync.WaitGroup
	for _, db := range clients {
		running.Go(func() {
			for !stopped.Load() {
				err := request(db)
				if err != nil && !stopped.Load() {
					c.t.Errorf("a client in the background: %v", err)
					return
				}
				time.Sleep(pause)
			}
		})
	}
	return func() {
		stopped.Store(true)
		for _, db := range clients {
			db.Close()
		}
		running.Wait()
	}
}

// measure samples the node until report is called, which logs the peaks.
func (w *waiting) measure(relay int) (report func()) {
	var clientBytes int
	var slowestPing, slowestGet time.Duration
	timed := func(slowest *time.Duration, command ...any) (stop func()) {
		return w.repeat(1, 20*time.Millisecond, func(db *redis.Client) error {
			began := time.Now()
			err := db.Do(w.ctx, command...).Err()
			*slowest = max(*slowest, time.Since(began))
			return err
		})
	}
	must(w.t, w.admin.Set(w.ctx, "small", "v", 0).Err())
	node := w.info("process_id")
	stops := []func(){
		timed(&slowestPing, "PING"),
		timed(&slowestGet, "GET", "small"),
		w.repeat(1, 50*time.Millisecond, func(db *redis.Client) error {
			n, err := infoField(w.ctx, db, "mem_clients_normal", "memory")
			clientBytes = max(clientBytes, n)
			return err
		}),
	}
	return func() {
		for _, stop := range stops {
			stop()
		}
		w.t.Logf("peak memory: clients %d MiB, node %d MiB, relay %d MiB; slowest PING %v, small GET %v", clientBytes>>20,
			peakMiB(w.t, node), peakMiB(w.t, relay), slowestPing.Round(time.Millisecond), slowestGet.Round(time.Millisecond))
	}
}

// slowConn calls delay with the size of each read, before it returns.
type slowConn struct {
	net.Conn
	delay func(bytes int)
}

func (c slowConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.delay(n)
	return n, err
}

// withSmallBuffers gives a socket the packet size and the window of a real network. On loopback, and so with
// testenv.Proxy, the kernel buffers a whole reply of 5 MB, and the node never notices a slow reader.
func withSmallBuffers(_, _ string, conn syscall.RawConn) error {
	var failed error
	err := conn.Control(func(fd uintptr) {
		failed = errors.Join(
			syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 64<<10),
			syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, 1460))
	})
	return errors.Join(err, failed)
}

// slowed returns clients whose reads are delayed.
func (c crowd) slowed(delay func(bytes int)) crowd {
	secured := c.options.TLSConfig
	c.options.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
		dialer := net.Dialer{Control: withSmallBuffers}
		conn, err := dialer.DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		conn = slowConn{conn, delay}
		if secured != nil {
			conn = tls.Client(conn, secured)
		}
		return conn, nil
	}
	return c
}

// behindLink returns clients whose replies share a link of so many bytes a second.
func (c crowd) behindLink(bytesPerSecond rate.Limit) crowd {
	const burst = 512 << 10 // more than a socket holds
	link := rate.NewLimiter(bytesPerSecond, burst)
	return c.slowed(func(bytes int) { time.Sleep(link.ReserveN(time.Now(), min(bytes, burst)).Delay()) })
}

// hangEtcd stops the server's etcd member.
func (w *waiting) hangEtcd() (resume func()) {
	text, err := os.ReadFile(w.machine.Dir.Path(home.Run, "etcd.pid"))
	must(w.t, err)
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	must(w.t, err)
	must(w.t, syscall.Kill(pid, syscall.SIGSTOP))
	resume = sync.OnceFunc(func() { _ = syscall.Kill(pid, syscall.SIGCONT) }) // if it is gone, the clients fail
	w.t.Cleanup(resume)
	return resume
}

// incompressible returns a value that takes its whole size in the log.
func incompressible(size int) []byte {
	value := make([]byte, size)
	rand.Read(value)
	return value
}

func (w *waiting) pushJobs(n, size int) {
	job := strings.Repeat("j", size)
	pipeline := w.admin.Pipeline()
	for range n {
		pipeline.LPush(w.ctx, "jobs", job)
	}
	_, err := pipeline.Exec(w.ctx)
	must(w.t, err)
}

func (w *waiting) wantQueued(want int64) {
	w.t.Helper()
	queued, err := w.admin.LLen(w.ctx, "jobs").Result()
	if err != nil || queued != want {
		w.t.Errorf("%d jobs are queued, want %d: %v", queued, want, err)
	}
}

// fillBudget has n clients repeat a read, and returns once most of them wait for memory.
func (w *waiting) fillBudget(readers crowd, n int, read func(*redis.Client) error) (reads *atomic.Int64) {
	reads = new(atomic.Int64)
	w.t.Cleanup(readers.repeat(n, 0, func(db *redis.Client) error {
		defer reads.Add(1)
		return read(db)
	}))
	w.awaitInfo("clients", "waiting_for_memory", func(waiting int) bool { return waiting > n/2 })
	return reads
}

// readLarge is fillBudget with a value of 5 MB.
func (w *waiting) readLarge(readers crowd, n int) {
	const size = 5_000_000
	must(w.t, w.admin.Set(w.ctx, "large", strings.Repeat("v", size), 0).Err())
	w.fillBudget(readers, n, func(db *redis.Client) error {
		got, err := db.Get(w.ctx, "large").Result()
		return wantSize(got, err, size)
	})
}

// Workers pop more than the budget holds, and are suspended before they read it. None may be closed for the reader's sake.
func pausedWorkers(w *waiting) {
	const workers, size = 16, 5_000_000
	w.pushJobs(workers, size)
	must(w.t, w.admin.Set(w.ctx, "value", strings.Repeat("v", jobSize), 0).Err())
	defer w.repeat(1, 20*time.Millisecond, func(db *redis.Client) error { return db.Get(w.ctx, "value").Err() })()

	var resume atomic.Pointer[time.Time]
	paused := w.slowed(func(int) {
		if at := resume.Load(); at != nil {
			time.Sleep(time.Until(*at))
		}
	})
	paused.each(workers, func(ctx context.Context, _ int, db *redis.Client) error {
		resume.CompareAndSwap(nil, new(time.Now().Add(12*time.Second)))
		job, err := db.RPop(ctx, "jobs").Result()
		return wantSize(job, err, size)
	})
	w.wantQueued(0)
}

// Large entries would each wait for the bucket, and workers that give up meanwhile lose the job that they have popped.
func hungBucket(w *waiting) {
	const jobs = 5000
	w.pushJobs(jobs, 10)
	value := incompressible(1_200_000)

	w.s3.Stop()
	defer w.s3.Cont()
	ends := time.Now().Add(25 * time.Second)
	defer w.repeat(8, 2*time.Second, func(db *redis.Client) error { return db.Set(w.ctx, "value", value, 0).Err() })()

	var delivered atomic.Int64
	w.each(20, func(ctx context.Context, _ int, db *redis.Client) error {
		impatient := db.WithTimeout(5 * time.Second) // as in most job queues
		for time.Now().Before(ends) {
			// BRPop would extend the timeout.
			if err := impatient.Do(ctx, "BRPOP", "jobs", 2).Err(); err != nil {
				return err
			}
			delivered.Add(1)
			time.Sleep(200 * time.Millisecond)
		}
		return nil
	})
	w.s3.Cont()
	w.wantQueued(jobs - delivered.Load())
}

// Clients that alternate between small and large replies must not keep a reply of medium size from its turn.
func mixedReaders(w *waiting) {
	const readers, fields = 100, 4000
	field := strings.Repeat("v", 1000)
	pipeline := w.admin.Pipeline()
	for i := range fields {
		pipeline.HSet(w.ctx, "hash", i, field)
	}
	pipeline.Set(w.ctx, "value", strings.Repeat("v", jobSize), 0)
	_, err := pipeline.Exec(w.ctx)
	must(w.t, err)
	w.pushJobs(1, jobSize)

	remote := w.behindLink(linkRate)
	medium := remote.connect(2)
	rounds := w.fillBudget(remote, readers, func(db *redis.Client) error {
		for range 8 {
			if err := db.Get(w.ctx, "small").Err(); err != nil {
				return err
			}
		}
		return db.HGetAll(w.ctx, "hash").Err()
	})

	// In the first round, all clients are still at the same step.
	testenv.Eventually(w.t, patience, "a steady load", func(context.Context) error {
		if rounds.Load() < readers {
			return errors.New("the first round is not over")
		}
		return nil
	})

	var served sync.WaitGroup
	for i, command := range [][]any{{"GET", "value"}, {"RPOP", "jobs"}} {
		served.Go(func() {
			before := rounds.Load()
			got, err := medium[i].WithTimeout(patience).Do(w.ctx, command...).Text()
			if err := wantSize(got, err, jobSize); err != nil {
				w.t.Errorf("%v: %v", command, err)
			}
			w.t.Logf("%v has waited for %d large replies", command, rounds.Load()-before)
		})
	}
	served.Wait()
}

// Workers that poll with a short timeout, as Celery's do, get jobs although each turn takes longer than that.
func pollingWorkers(w *waiting) {
	const jobs, workers, turns = 200, 4, 3
	w.pushJobs(jobs, jobSize)
	w.readLarge(w.behindLink(linkRate), 60)

	w.each(workers, func(ctx context.Context, _ int, db *redis.Client) error {
		for range turns {
			if err := db.Do(ctx, "BRPOP", "jobs", 1).Err(); err != nil {
				return err
			}
		}
		return nil
	})
	w.wantQueued(jobs - workers*turns)
}

// blockingPops gives a key of each type an element, and returns a function that pops them all at once. Each pop must
// get its element, however short its timeout.
func (w *waiting) blockingPops(timeout time.Duration) (pop func()) {
	element := strings.Repeat("e", jobSize)
	for _, command := range [][]any{
		{"RPUSH", "list", element}, {"RPUSH", "source", element}, {"ZADD", "zset", 1, element},
		{"XADD", "stream", "*", "f", element}, {"XGROUP", "CREATE", "stream", "group", 0},
	} {
		must(w.t, w.admin.Do(w.ctx, command...).Err())
	}
	pops := [][]any{
		{"BRPOP", "list", timeout.Seconds()},
		{"BLMOVE", "source", "target", "LEFT", "LEFT", timeout.Seconds()},
		{"BZPOPMIN", "zset", timeout.Seconds()},
		{"XREADGROUP", "GROUP", "group", "consumer", "BLOCK", timeout.Milliseconds(), "STREAMS", "stream", ">"},
	}
	clients := w.connect(len(pops))
	return func() {
		var popping sync.WaitGroup
		for i, command := range pops {
			popping.Go(func() {
				got, err := clients[i].Do(w.ctx, command...).Result()
				if !strings.Contains(fmt.Sprint(got), element) {
					w.t.Errorf("%s has not got its element: %v", command[0], err)
				}
			})
		}
		popping.Wait()
	}
}

func popsNextToSlowReaders(w *waiting) {
	const readers = 16
	pop := w.blockingPops(time.Second)
	w.readLarge(w.behindLink(readers*1_250_000), readers)
	pop()
}

func popsWhileEtcdHangs(w *waiting) {
	pop := w.blockingPops(200 * time.Millisecond)
	writer := w.connect(1)[0]
	var clients sync.WaitGroup
	defer clients.Wait()

	resume := w.hangEtcd()
	defer resume()
	clients.Go(func() { writer.Incr(w.ctx, "counter") })
	time.Sleep(600 * time.Millisecond) // from now on, pops wait for that commit before they run
	clients.Go(pop)
	time.Sleep(500 * time.Millisecond)
}

// A load fills the queue of commits while etcd hangs. Nothing may run for the clients that give up behind it.
func clientsThatLeave(w *waiting) {
	const workers, loaders, size, queueLimit = 20, 90, 1_000_000, 64 << 20
	w.pushJobs(workers, 10)
	value := incompressible(size)
	load, poppers, setters, retriers := w.connect(loaders), w.connect(workers), w.connect(workers), w.connect(workers)
	var patient, leaving sync.WaitGroup
	defer patient.Wait()
	set := func(db *redis.Client, key string, value any) {
		if err := db.Set(w.ctx, key, value, 0).Err(); err != nil {
			w.t.Errorf("SET %s: %v", key, err)
		}
	}
	giveUp := func(db *redis.Client, command ...any) {
		defer db.Close()
		if err := db.WithTimeout(time.Second).Do(w.ctx, command...).Err(); !errors.Is(err, os.ErrDeadlineExceeded) {
			w.t.Errorf("%v has not timed out: %v", command, err)
		}
	}

	resume := w.hangEtcd()
	defer resume()
	for i, db := range load {
		patient.Go(func() { set(db, fmt.Sprint("load", i), value) })
	}
	w.awaitInfo("clients", "waiting_for_commit", func(n int) bool { return n*size > queueLimit })
	for i := range workers {
		leaving.Go(func() { giveUp(poppers[i], "RPOP", "jobs") })
		leaving.Go(func() { giveUp(setters[i], "MSET", fmt.Sprint("key", i), "abandoned", "trace", 1) })
	}
	leaving.Wait()
	for i, db := range retriers {
		patient.Go(func() { set(db, fmt.Sprint("key", i), "retried") })
	}
	time.Sleep(4 * time.Second)
	resume()
	patient.Wait()

	set(w.admin, "last", 1) // it commits after every write that was still waiting
	w.wantQueued(workers)
	if w.admin.Exists(w.ctx, "trace").Val() != 0 {
		w.t.Error("an abandoned write has run")
	}
	for i := range workers {
		if got, err := w.admin.Get(w.ctx, fmt.Sprint("key", i)).Result(); got != "retried" {
			w.t.Errorf("key%d is %q after its retry was acknowledged: %v", i, got, err)
		}
	}
}

// The backlog of an outage makes segments grow, and the bucket cannot complete an upload in parts.
func refusedParts(w *waiting) {
	const size, backlog = 500_000, 130_000_000
	value := incompressible(size)
	w.refuseParts.Store(true)
	w.s3.Stop()
	for range backlog / size {
		must(w.t, w.admin.Set(w.ctx, "value", value, 0).Err())
	}
	w.s3.Cont()

	w.awaitInfo("redoubt", "head_bytes", func(n int) bool { return n < size })
	must(w.t, w.admin.Set(w.ctx, "value", value, 0).Err())
	// Segments grow only if uploads are fast, so a busy machine may see no refusal.
	w.t.Logf("the bucket has refused %d completions", w.refusals.Load())
}
