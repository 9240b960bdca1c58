package operator

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"log"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	visitEvery = time.Second
	// readEvery is shorter than the time between two published results, so that each is seen.
	readEvery = 3 * time.Second
)

// application opens new connections to shop through each machine of a region, and reads the region's health
// meanwhile. Its URL and CA never change.
type application struct {
	name    string
	options redis.Options // from the URL
	roots   *x509.CertPool
	journal *log.Logger

	clients     map[route]func() // stops each
	stopReading func()

	mu     sync.Mutex
	source *machine // of reports; nil if all are off
	seen   timelines
}

type route struct{ machine, address string }

// repeat calls do in the background, with pauses. stop waits for the last call, and is idempotent.
func repeat(pause time.Duration, do func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for do(ctx); backoff.Sleep(ctx, pause) == nil; {
			do(ctx)
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

func startApplication(name, url string, ca []byte, journal *log.Logger) (*application, error) {
	options, err := redis.ParseURL(url)
	if err != nil {
		return nil, err
	}
	a := &application{
		name: name, options: *options, roots: x509.NewCertPool(), journal: journal,
		clients: map[route]func(){}, seen: timelines{visits: map[string][]visit{}},
	}
	a.roots.AppendCertsFromPEM(ca)
	a.stopReading = repeat(readEvery, a.readHealth)
	return a, nil
}

func (a *application) stop() {
	a.aim(nil, nil)
	a.stopReading()
}

// aim gives each route a client, and reads health from source.
func (a *application) aim(routes []route, source *machine) {
	a.mu.Lock()
	a.source = source
	a.mu.Unlock()
	for r, stop := range a.clients {
		if !slices.Contains(routes, r) {
			stop()
			delete(a.clients, r)
		}
	}
	for _, r := range routes {
		if a.clients[r] == nil {
			a.clients[r] = repeat(visitEvery, func(ctx context.Context) { a.visit(ctx, r) })
		}
	}
}

func (a *application) port() string {
	_, port, _ := net.SplitHostPort(a.options.Addr) // ParseURL has joined them
	return port
}

// newClient returns a client with the library's defaults, as if the URL had another machine's address.
func (a *application) newClient(address string) *redis.Client {
	options := a.options
	options.Addr, options.TLSConfig = net.JoinHostPort(address, a.port()), options.TLSConfig.Clone()
	options.TLSConfig.ServerName, options.TLSConfig.RootCAs = address, a.roots
	return redis.NewClient(&options)
}

func (a *application) visit(ctx context.Context, r route) {
	client, v := a.newClient(r.address), visit{period: period{from: time.Now()}}
	defer client.Close()
	request, cancel := context.WithTimeout(ctx, 10*time.Second) // the library would retry for minutes
	defer cancel()
	// A standby that refuses the write works as it should.
	if err := client.Set(request, "visited", 1, 0).Err(); err != nil && !strings.Contains(err.Error(), "against a standby cluster") {
		v.err = err.Error()
	}
	if v.to = time.Now(); ctx.Err() != nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	earlier := a.seen.visits[r.machine]
	if len(earlier) == 0 || earlier[len(earlier)-1].err != v.err || !prompt(v) {
		a.journal.Printf("the client of %s, after %.1f s: %s", r.machine, v.to.Sub(v.from).Seconds(), cmp.Or(v.err, "ok"))
	}
	a.seen.visits[r.machine] = append(earlier, v)
}

func (a *application) readHealth(ctx context.Context) {
	a.mu.Lock()
	m := a.source
	a.mu.Unlock()
	if m == nil {
		return
	}
	h, err := m.currentHealth(ctx)
	a.mu.Lock()
	defer a.mu.Unlock()
	var last report
	if n := len(a.seen.reports); n > 0 {
		last = a.seen.reports[n-1]
	}
	if err != nil || !h.Checked.After(last.Checked) {
		return
	}
	if list(h.Conditions) != list(last.Conditions) {
		a.journal.Printf("the health of %s is %s%s", a.name, h.State, list(h.Conditions))
	}
	a.seen.reports = append(a.seen.reports, report{h, time.Now()})
}

// currentHealth returns the published result, which alerts and the console show. If the API is unavailable, it runs
// `redoubt status`.
func (m *machine) currentHealth(ctx context.Context) (h wire.Health, err error) {
	request, cancel := context.WithTimeout(ctx, 5*time.Second) // for one attempt
	defer cancel()
	if m.withAPI(func(api *apiclient.Client) error { h, err = api.Conditions(request); return err }) == nil {
		return h, nil
	}
	ctx, cancel = context.WithTimeout(ctx, time.Minute) // for one attempt
	defer cancel()
	out, _, err := testenv.Run(ctx, m.Command("status", "--json"))
	if err == nil {
		err = json.Unmarshal([]byte(out), &h)
	}
	return h, err
}

func (a *application) notePlanned(p period) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.seen.planned = append(a.seen.planned, p)
}

// timelines shares its slices with the application, which only appends to them.
func (a *application) timelines() timelines {
	a.mu.Lock()
	defer a.mu.Unlock()
	t := a.seen
	t.visits = maps.Clone(t.visits)
	return t
}
