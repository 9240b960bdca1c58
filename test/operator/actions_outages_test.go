package operator

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/runbooks"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// finish ends a runbook. Its steps alone must have repaired the application, before the action cleans up.
func (w *world) finish(d *runbooks.Drill) {
	repaired := time.Now()
	d.Finish()
	w.checkApplication(repaired)
}

// reachMaxClients leaks connections until new ones are refused.
func reachMaxClients(w *world) {
	m := w.anyMachine()
	_, revert := w.setParameters(m, "maxclients=12")
	defer w.leakConnections(20)()
	w.awaitOutage(outage{code: condition.ClientsRefused})
	w.awaitWritable(m, http.StatusOK) // DNS must not turn to the standby

	d := runbooks.Follow(w, m.Command, condition.ClientsRefused, "shop", "")
	w.find(`maxclients +(12) +group`, d.Run("redoubt settings"))
	d.Run("redoubt cluster update", "NUMBER", "1000")
	w.finish(d)
	revert()
	w.plainly(m, "cluster update shop --unset maxclients --wait")
}

// reachMaxMemory fills shop under a policy that finds nothing to evict.
func reachMaxMemory(w *world) {
	m := w.anyMachine()
	_, revert := w.setParameters(m, "maxmemory-policy=volatile-lru")
	w.planned(m, "cluster update shop --node-memory 64MiB --wait")
	stop := w.fillMemory()
	defer stop()
	w.awaitOutage(outage{symptom: outOfMemory, code: condition.MemorySpace})
	keys := stop()

	d := runbooks.Follow(w, m.Command, condition.MemorySpace, "shop", "")
	d.Run("redoubt cluster show")
	d.Run("redoubt server ls")
	d.Run("redoubt cluster update", "SIZE", shopMemory)
	w.finish(d)
	w.send(w.east, "shop", append([]any{"DEL"}, keys...)...)
	revert()
}

// takeEndpointPort runs a redis-server at shop's port on one machine, and then at that of a new cluster.
func takeEndpointPort(w *world) {
	m := w.anyMachine()
	other, intruder := m.others()[0], w.displaceRelay(m)
	w.awaitOutage(outage{code: condition.EndpointDown, only: m})

	d := runbooks.Follow(w, other.Command, condition.EndpointDown, "shop", m.Name)
	port := w.find("("+w.east.app.port()+")", d.Run("redoubt cluster show"))
	d.Do("`ss -ltnp`", func() {
		w.find(":"+port+` .*(redis-server)`, cluster.Expect(w, 0, m.Host.Command("ss", "-ltnp")))
		intruder.Kill()
	})
	w.finish(d)

	const chosen = "6420" // on the machines' private network; nodes take the lowest ports, and endpoints the highest
	name, intruder := w.newName("blocked"), w.startRedis(m, m.Host.Address, chosen)
	line := fmt.Sprintf("cluster create %s --port %s --acl-name shop --wait %s", name, chosen, small)
	r := w.execute(other, line, patience, syscall.SIGINT)
	if r.code == 0 || r.signalled || !strings.Contains(r.out, "on machine "+m.Name) {
		w.violate(applicationCheck, "`redoubt %s` must fail and name %s, but exits with %d:\n%s", line, m.Name, r.code, r.out)
	}
	intruder.Kill()
	w.send(w.east, name, "SET", "repaired", 1)
	w.plainly(other, "cluster delete %s --skip-final-snapshot --wait", name)
}

// filterOneRelay keeps the machine without a node of shop from the nodes' ports. etcd is not affected.
func filterOneRelay(w *world) {
	w.await(healthCheck, "shop's nodes stay where they are", w.east.settled)
	hosts := w.shopHosts()
	m := pick(w.rand, slices.DeleteFunc(slices.Clone(w.east.machines), func(m *machine) bool { return slices.Contains(hosts, m) }))
	remove := w.filterNodes(m.Host.Address)
	w.awaitOutage(outage{code: condition.EndpointDown, only: m})
	w.await(applicationCheck, "the relay closes its port", func(ctx context.Context) error {
		nc, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(m.Host.Address, w.east.app.port()))
		if errors.Is(err, syscall.ECONNREFUSED) {
			return nil
		} else if err == nil {
			err = errors.Join(errors.New("it is open"), nc.Close())
		}
		return err
	})

	d := runbooks.Follow(w, m.Command, condition.EndpointDown, "shop", m.Name)
	d.Run("redoubt cluster show")
	d.Do("firewall", remove)
	w.finish(d)
	m.AwaitOutput("event ls --resource hosts/"+m.Name, "EndpointClosed the relay on \\S+ closed the endpoint of shop", "reopened the endpoint of shop, because it reaches")
}

// filterEverybody keeps all machines from the ports of shop's nodes, even their own.
// The relay on the primary's machine keeps serving, because it reaches the primary over a Unix socket.
func filterEverybody(w *world) {
	primary := w.pinPrimary(nil).primary
	remove := w.filterNodes(cluster.Everybody)
	w.awaitOutage(outage{code: condition.PrimaryUnreachable, spared: primary})

	d := runbooks.Follow(w, w.anyMachine().Command, condition.PrimaryUnreachable, "shop", "")
	d.Run("redoubt cluster show")
	d.Do("firewall", remove)
	w.finish(d)
}

// issueEarlyCertificate gives shop's endpoint a certificate that is not valid yet. The control plane replaces it.
func issueEarlyCertificate(w *world) {
	w.await(healthCheck, "no change would replace the certificate", w.east.settled)
	w.await(healthCheck, "the certificate is stored", func(ctx context.Context) error { return w.renewEndpointAt(ctx, time.Now().Add(2*time.Hour)) })
	w.await(healthCheck, "the certificate is replaced", w.endpointIsValid)
	w.checkApplication(time.Now())
}

// abandonExport switches shop to a redis-server, but leaves the application where it is.
func abandonExport(w *world) {
	const export = "export --cluster shop --to redis://127.0.0.1:7000" // in the machine's own network namespace
	m := w.anyMachine()
	exporter := testenv.Start(w, m.Command(strings.Fields(export+" --nice 0")...))
	target := w.startRedis(m, "127.0.0.1", "7000", "--replicaof", "127.0.0.1", "5379", "--masteruser", "shop", "--masterauth", w.password)
	defer target.Kill()
	w.await(healthCheck, "the target follows", func(context.Context) error {
		if !strings.Contains(target.Log(), "Finished with success") {
			return errors.New(exporter.Log())
		}
		return nil
	})
	w.awaitWritable(m, http.StatusOK)
	w.plainly(m, export+" --switch")
	w.awaitOutage(outage{symptom: exporting, code: condition.WritesStopped})
	for _, m := range w.east.machines {
		w.awaitWritable(m, http.StatusServiceUnavailable)
	}
	exporter.Kill()

	d := runbooks.Follow(w, m.Command, condition.WritesStopped, "shop", "")
	d.Run("redoubt export --cluster shop --status")
	d.Run("redoubt export --cluster shop --resume-writes")
	w.finish(d)
	w.awaitWritable(m, http.StatusOK)
	w.plainly(m, export+" --allow-sync") // for the next export
}

// awaitWritable waits for a status of /writable/shop, as a DNS health check requests it.
func (w *world) awaitWritable(m *machine, want int) {
	ca, err := os.ReadFile(m.Dir.Path(home.CA))
	w.must(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	client := http.Client{Timeout: 15 * time.Second, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}
	w.await(applicationCheck, fmt.Sprintf("/writable on %s answers %d", m.Name, want), func(context.Context) error {
		response, err := client.Get(m.State().APIURL() + "/writable/shop")
		if err != nil {
			return err
		}
		if response.Body.Close(); response.StatusCode != want {
			return errors.New(response.Status)
		}
		return nil
	})
}
