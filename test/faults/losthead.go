package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/test/faults/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// This fault loses acknowledged writes by design, which the workloads and the witness would report. So it has a round
// of its own, with one client.
const (
	lostLogHead      = "lost-log-head"
	aboutLostLogHead = "a recovery loses the unsealed writes of a client that stays connected to a sidecar"
)

// loseLogHead replaces live. The client must be closed: it has replies to commands that the shard has no trace of.
func (r *round) loseLogHead(ctx context.Context) error {
	const sealed, lost = 20, 20 // increments
	c := cluster.Start(r.program, cluster.Options{LeaseTTL: leaseTTL, Broken: string(r.variant), ZoneLatency: r.zones})
	sidecar, backup, began := c.StartSidecar(r.program), backUpEtcd(c), time.Now()
	ctx, cancel := context.WithTimeout(ctx, 2*healthyWithin)
	defer cancel()
	if err := c.WaitHealthy(ctx); err != nil {
		return err
	}
	client, err := dialCounter(ctx, sidecar.Addr)
	if err != nil {
		return err
	}
	if err := errors.Join(client.countTo(sealed), awaitSealed(ctx, c)); err != nil {
		return err
	}
	for _, n := range c.Nodes {
		n.S3.Cut()
	}
	if err := client.countTo(sealed + lost); err != nil {
		return err
	}

	injected := time.Since(began)
	sidecar.Proc.Stop() // or it would give up on its client during a slow recovery
	err = recoverFrom(ctx, c, backup)
	sidecar.Proc.Cont()
	if err != nil {
		return err
	}
	reply, err := client.increment()
	ended := time.Since(began)
	r.result.Operations["resumption"] = client.sent
	r.result.Faults = []fault{{Name: lostLogHead, At: int64(injected), End: int64(ended), Outage: ended - injected}}
	if err != nil {
		return checkClosedByRecovery(ctx, sidecar)
	}
	if reply != fmt.Sprint(":", sealed+1) {
		return fmt.Errorf("the recovery should have kept %d increments, but the next one returned %q", sealed, reply)
	}
	r.result.FoundBy, r.result.FoundAfter = "resumption", ended
	r.result.Violations = []string{fmt.Sprintf("not exactly once: increment %d of one connection returned %q", client.sent, reply)}
	return errFound
}

func backUpEtcd(c *cluster.Cluster) string {
	for i := range c.Etcd.Endpoints() {
		c.Etcd.Stop(i)
		defer c.Etcd.Cont(i)
	}
	return c.Etcd.SaveData()
}

func awaitSealed(ctx context.Context, c *cluster.Cluster) error {
	return testenv.Await(ctx, "the log is sealed", func(ctx context.Context) error {
		st, err := c.State(ctx)
		if err == nil && st.Sealed.Seq < st.Tail {
			err = fmt.Errorf("%d of %d entries are", st.Sealed.Seq, st.Tail)
		}
		return err
	})
}

// recoverFrom kills the nodes, restores etcd's backup and continues the shard from its segments. An empty etcd would
// have a new secret, so the connection's token would be refused before the guard is reached.
func recoverFrom(ctx context.Context, c *cluster.Cluster, backup string) error {
	for _, n := range c.Nodes {
		n.Proc.Kill()
	}
	for i := range c.Etcd.Endpoints() {
		c.Etcd.Kill(i)
	}
	c.Etcd.PutBack(backup)
	for i := range c.Etcd.Endpoints() {
		c.Etcd.Restart(i)
	}
	err := testenv.Await(ctx, "the backup's leases have expired, and the shard is recovered", func(ctx context.Context) error {
		if nodes, err := c.Shard().Nodes(ctx); err != nil || len(nodes) > 0 {
			return errors.Join(err, fmt.Errorf("%d nodes are registered", len(nodes)))
		}
		if out, code := c.Redoubt(ctx, "recover"); code != 0 {
			return fmt.Errorf("exit %d: %s", code, out)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return errors.Join(c.Heal(), c.WaitHealthy(ctx))
}

// checkClosedByRecovery fails if the client was closed for another reason, which would prove nothing.
func checkClosedByRecovery(ctx context.Context, sidecar cluster.Sidecar) error {
	const want = `redoubt_forwarded_closed_total{reason="recovered"} 1`
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, sidecar.Metrics, nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	if err == nil && !strings.Contains(string(page), want) {
		err = fmt.Errorf("the client was closed, but the sidecar's metrics lack %s", want)
	}
	return err
}

// counter increments a key on one connection, and never retries.
type counter struct {
	nc      net.Conn
	replies *bufio.Reader
	sent    int
}

// dialCounter returns a counter that is closed when ctx ends.
func dialCounter(ctx context.Context, addr string) (*counter, error) {
	var nc net.Conn
	err := testenv.Await(ctx, "the sidecar listens", func(ctx context.Context) (err error) {
		nc, err = new(net.Dialer).DialContext(ctx, "tcp", addr)
		return err
	})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { nc.Close() })
	return &counter{nc: nc, replies: bufio.NewReader(nc)}, nil
}

func (c *counter) increment() (string, error) {
	c.sent++
	if _, err := io.WriteString(c.nc, "INCR n\r\n"); err != nil {
		return "", err
	}
	reply, err := c.replies.ReadString('\n')
	return strings.TrimSpace(reply), err
}

func (c *counter) countTo(n int) error {
	for c.sent < n {
		if reply, err := c.increment(); reply != fmt.Sprint(":", c.sent) {
			return errors.Join(fmt.Errorf("increment %d returned %q", c.sent, reply), err)
		}
	}
	return nil
}
