package operator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/nameserver"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	sidecarCheck check = "a sidecar that alone is cut off goes through another server, says so, and returns"
	lookupCheck  check = "a sidecar starts while the first of two name servers is silent"
)

func TestSidecarOnAFaultyNetwork(t *testing.T) {
	testenv.Exhaustive(t)
	if isolate(t) {
		runCampaign(t, "cut-sidecar,silent-dns")
	}
}

// cutSidecarFromPrimary separates the application's machine from the primary's. The servers all reach each other.
func cutSidecarFromPrimary(w *world) {
	l := w.pinPrimary(nil)
	var nodes []string
	for _, m := range w.east.machines {
		nodes = append(nodes, net.JoinHostPort(m.Host.Address, w.east.app.port()))
	}
	s := w.startRemoteSidecar(w.network.NewHost(), "--nodes", strings.Join(nodes, ","))
	defer s.process.Kill()

	impatient := &timedWriter{route: "a sidecar", client: redis.NewClient(&redis.Options{Addr: s.address, Username: "shop", Password: w.password})}
	defer impatient.client.Close()
	defer repeat(100*time.Millisecond, impatient.write)()
	list := &appender{key: w.newName("appended"), timedWriter: timedWriter{route: "a sidecar, without retries", client: redis.NewClient(&redis.Options{
		Addr: s.address, Username: "shop", Password: w.password, ReadTimeout: 30 * time.Second, MaxRetries: -1, PoolSize: 1,
	})}}
	defer list.client.Close()
	stopAppending := repeat(20*time.Millisecond, list.append)
	defer stopAppending()
	writers := []*timedWriter{impatient, &list.timedWriter}
	w.awaitWriters(writers)

	began := time.Now()
	w.network.Cut(s.host, l.primary.Host.Address)
	w.awaitPage(s.metrics+"/healthz", "degraded: cannot reach the primary")
	w.awaitPage(s.metrics+"/metrics", "\nredoubt_relay_detour 1\n", "\nredoubt_relay_unreachable_primaries 1\n")
	w.awaitWriters(writers)
	if moves := w.automaticActions(began); strings.Contains(moves, "PrimaryMoved") {
		w.violate(calmCheck, "%s", moves)
	}

	w.network.Heal()
	w.awaitPage(s.metrics+"/metrics", "\nredoubt_relay_detour_connections 0\n", "\nredoubt_relay_unreachable_primaries 0\n")
	w.awaitPage(s.metrics+"/healthz", "ok\n")
	w.awaitWriters(writers)
	stopAppending()
	w.checkAppended(list)
	for _, writer := range writers {
		w.t.Logf("  longest pause through %s: %.1f s", writer.route, time.Duration(writer.longest.Load()).Seconds())
	}
}

// startSidecarWithSilentDNS starts a sidecar that knows the servers by one name, while its first name server is silent.
func startSidecarWithSilentDNS(w *world) {
	var servers []netip.Addr
	for _, m := range w.east.machines {
		servers = append(servers, netip.MustParseAddr(m.Host.Address))
	}
	firstSocket, first := w.network.ListenDNS()
	silent := nameserver.Start(firstSocket)
	defer silent.Stop()
	secondSocket, second := w.network.ListenDNS()
	defer nameserver.Start(secondSocket, servers...).Stop()

	host := w.network.NewHost()
	host.UseNameServers(first, second)
	s := w.startRemoteSidecar(host, "--nodes", net.JoinHostPort("shop.test", w.east.app.port()), "--node-server-name", "shop")
	defer s.process.Kill()

	// The pause runs from the start of the process to the first write.
	writer := &timedWriter{route: "a sidecar", client: redis.NewClient(&redis.Options{Addr: s.address, Username: "shop", Password: w.password})}
	writer.last.Store(&s.started)
	defer writer.client.Close()
	defer repeat(100*time.Millisecond, writer.write)()
	w.await(lookupCheck, "a client writes through the sidecar", func(context.Context) error {
		if writer.longest.Load() == 0 {
			return errors.New("none does")
		}
		return nil
	})
	w.awaitPage(s.metrics+"/healthz", "ok\n")

	if silent.Queries.Load() == 0 {
		w.Fatalf("the sidecar has not asked the silent name server")
	}
	w.t.Logf("  first write %.1f s after the start of the sidecar", time.Duration(writer.longest.Load()).Seconds())
}

// remoteSidecar runs on a machine of its own.
type remoteSidecar struct {
	process                *testenv.Process
	started                time.Time
	host, address, metrics string
}

func (w *world) startRemoteSidecar(host *cluster.Host, flags ...string) remoteSidecar {
	ca := w.file("")
	w.plainly(w.east.reachable(), "cluster connection shop --ca-file %s", ca)

	freeAddress := func() string { return net.JoinHostPort(host.Address, strconv.Itoa(testenv.FreePort(w))) }
	address, metrics := freeAddress(), freeAddress()
	args := append([]string{"relay", "--node-ca", ca, "--listen", address, "--metrics-listen", metrics, "--metrics-open"}, flags...)
	started := time.Now()
	process := testenv.Start(w, host.Command(w.program, args...))
	w.journal.Printf("a sidecar on %s logs to %s", host.Address, process.LogPath())
	return remoteSidecar{process: process, started: started, host: host.Address, address: address, metrics: "http://" + metrics}
}

// awaitPage waits until a page has the status 200 and all of the texts.
func (w *world) awaitPage(url string, texts ...string) {
	w.await(sidecarCheck, fmt.Sprintf("%s has %q", url, texts), func(ctx context.Context) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return err
		}
		response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		page, err := io.ReadAll(response.Body)
		if err != nil {
			return err
		}

		missing := slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(string(page), text) })
		if missing || response.StatusCode != http.StatusOK {
			return fmt.Errorf("it has %s and %.60q", response.Status, page)
		}
		return nil
	})
}

// appender appends rising numbers to a list, and never repeats one.
type appender struct {
	timedWriter
	key          string
	sent         int
	acknowledged []int
}

func (a *appender) append(ctx context.Context) {
	a.sent++
	if a.client.RPush(ctx, a.key, a.sent).Err() != nil {
		return
	}
	a.acknowledged = append(a.acknowledged, a.sent)
	if last := a.last.Load(); last != nil {
		a.longest.Store(max(a.longest.Load(), int64(time.Since(*last))))
	}
	a.last.Store(new(time.Now()))
}

// checkAppended requires every acknowledged number, and that none has run twice or after a later one.
func (w *world) checkAppended(a *appender) {
	var stored []int
	w.await(healthCheck, "the list is read", func(ctx context.Context) error {
		stored = nil
		return a.client.LRange(ctx, a.key, 0, -1).ScanSlice(&stored)
	})
	for i := 1; i < len(stored); i++ {
		if stored[i] <= stored[i-1] {
			w.violate(sidecarCheck, "write %d ran after write %d", stored[i], stored[i-1])
		}
	}
	for _, n := range a.acknowledged {
		if _, found := slices.BinarySearch(stored, n); !found {
			w.violate(writesCheck, "write %d through the sidecar is missing", n)
		}
	}
	w.t.Logf("  of %d writes without retries, %d were acknowledged, and %d ran", a.sent, len(a.acknowledged), len(stored))
}
