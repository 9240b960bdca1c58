package exporter

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/jobs/exporter/translate"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
)

// stallTimeout ends a transfer that makes no progress, because other full syncs wait for it.
const stallTimeout = time.Minute

// replicate answers SYNC, or PSYNC with its two arguments.
func (c *client) replicate(ctx context.Context, psync []string) error {
	if err := c.identity.check(ctx); err != nil {
		return err
	}
	h, unsent := c.resume(psync)
	if h == nil {
		var id [20]byte
		rand.Read(id[:])
		var err error
		if h, err = c.histories.begin(c.lineage+hex.EncodeToString(id[:])[len(c.lineage):], c.disconnect); err != nil {
			return errors.Join(err, c.refuse(ctx, err))
		}
		if err := c.fullSync(ctx, h, len(psync) > 0); err != nil || c.fileOnly {
			c.histories.release(h, false)
			return err
		}
	}
	err := (&stream{client: c, history: h}).run(ctx, unsent)
	c.histories.release(h, len(psync) > 0 && !errors.Is(err, s3segments.ErrMissing))
	return err
}

// resume returns the history that PSYNC continues and what to send first, or nil.
func (c *client) resume(psync []string) (*history, [][]byte) {
	if len(psync) == 0 {
		return nil, nil
	}
	next, err := strconv.ParseInt(psync[1], 10, 64)
	if err != nil {
		return nil, nil
	}
	h := c.histories.resume(psync[0], c.disconnect)
	if h == nil {
		return nil, nil
	}
	unsent, ok := h.after(next - 1)
	if !ok {
		c.histories.release(h, true)
		return nil, nil
	}
	c.log.Info("partial sync", "offset", next-1)
	return h, slices.Insert(unsent, 0, []byte("+CONTINUE "+h.id+"\r\n"))
}

// fullSync sends the shard's current data. It checks all of it first, so a refusal leaves the replica's data alone.
func (c *client) fullSync(ctx context.Context, h *history, announce bool) (err error) {
	c.log.Info("full sync: building the data", "version", c.Target.String())
	stopKeepAlive := c.keepAlive(ctx)
	defer stopKeepAlive()
	if err := c.server.builds.Acquire(ctx, 1); err != nil {
		return err
	}
	defer c.server.builds.Release(1)

	at := mark{History: h.id, Cluster: c.server.Cluster.Log.Name, Shard: c.Shard.Number, Target: c.Target.String(), Time: time.Now().UnixMilli()}
	var size int64
	measure := func(b snapshot.Built) (err error) {
		size, err = c.Target.WriteFile(io.Discard, b.State, b.Walk)
		return err
	}
	sending := false
	send := func(b snapshot.Built) error {
		if err := c.identity.check(ctx); err != nil { // the build may have waited for a long time
			return err
		}
		stopKeepAlive()
		for _, index := range b.State.Indexes().All() {
			c.log.Warn("a search index is not exported: create it on the target after the switch", "index", index.Name)
		}
		sending, at.Position = true, b.Position
		h.add(nil, at)
		if announce {
			if err := c.answer("FULLRESYNC " + h.id + " 0"); err != nil {
				return err
			}
		}
		return c.sendFile(b, size)
	}
	if at.Repair, err = snapshots(c.Shard).LastRepair(ctx); err == nil {
		err = snapshots(c.Shard).BuildCurrent(ctx, c.server.TempDir, measure, send)
	}
	if stopKeepAlive(); !sending {
		_ = c.refuse(ctx, err) // err says more
	}
	// A replica would ask again every second. redis-cli prints the error and exits.
	if announce && (errors.Is(err, translate.ErrUnsupported) || errors.Is(err, translate.ErrResharding)) {
		return fatal{err}
	}
	return err
}

func (c *client) sendFile(b snapshot.Built, size int64) error {
	c.log.Info("full sync: sending the data", "seq", b.Position.Seq, "bytes", size)
	w := stallGuard{c.nc}
	if _, err := fmt.Fprintf(w, "$%d\r\n", size); err != nil {
		return err
	}
	sent, err := c.Target.WriteFile(w, b.State, b.Walk)
	if err == nil && sent != size {
		err = fmt.Errorf("the RDB file has %d bytes instead of %d", sent, size)
	}
	return errors.Join(err, c.nc.SetWriteDeadline(time.Time{}))
}

// keepAlive sends empty lines as Redis does, until stop returns. It disconnects a replica that has gone.
func (c *client) keepAlive(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var sender sync.WaitGroup
	sender.Go(func() {
		for backoff.Sleep(ctx, markEvery) == nil {
			if _, err := (stallGuard{c.nc}).Write([]byte("\n")); err != nil {
				c.disconnect()
			}
		}
	})
	return func() {
		cancel()
		sender.Wait()
	}
}

// stallGuard writes with stallTimeout.
type stallGuard struct{ nc net.Conn }

func (g stallGuard) Write(p []byte) (written int, _ error) {
	for piece := range slices.Chunk(p, 256<<10) {
		_ = g.nc.SetWriteDeadline(time.Now().Add(stallTimeout)) // fails only where Write does
		n, err := g.nc.Write(piece)
		if written += n; err != nil {
			return written, err
		}
	}
	return written, nil
}
