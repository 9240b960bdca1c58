package main

import (
	"cmp"
	"context"
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/internal/slot"
)

const (
	// probeClients is the number of clients for the moving slots, and for the others. They are apart,
	// because a client whose request is held sends no other.
	probeClients = 4
	// probePause is a client's pause between two requests. It leaves CPU time to the move.
	probePause = 500 * time.Microsecond
	// probeRedirects is how many redirects in a row are a failure.
	probeRedirects = 1000
)

func isMoving(key []byte) bool { return slot.Of(key) >= movingSlots.First }

// slotTimes is what the clients of probeSlots have seen.
type slotTimes struct {
	took     time.Duration
	requests int
	sets     histogram
	// The longest request: that was redirected, for a moving slot, and for another slot.
	redirected, moving, other time.Duration
}

// probeSlots sends requests for the keys of a load for as long as during runs.
func probeSlots(ctx context.Context, addr string, keys int, during func(context.Context) error) (all slotTimes, err error) {
	g, ctx := errgroup.WithContext(ctx)
	var stop atomic.Bool
	seen := make([]slotTimes, 2*probeClients)
	for i := range seen {
		g.Go(func() error {
			c := &slotClient{ctx: ctx, first: addr, owners: map[int]string{}, conns: map[string]*slotConn{}}
			defer c.close()
			return c.run(&stop, rand.New(rand.NewPCG(2, uint64(i))), keys, i%2 == 0, &seen[i])
		})
	}
	g.Go(func() error {
		defer stop.Store(true)
		began := time.Now()
		err := during(ctx)
		all.took = time.Since(began)
		return err
	})
	err = g.Wait()
	for i := range seen {
		t := &seen[i]
		all.requests += t.requests
		all.sets.merge(&t.sets)
		all.redirected, all.moving, all.other = max(all.redirected, t.redirected), max(all.moving, t.moving), max(all.other, t.other)
	}
	return all, err
}

// slotClient is a cluster client that follows MOVED at once, and takes any other error for a failure.
type slotClient struct {
	ctx    context.Context
	first  string         // has the slots that are not in owners
	owners map[int]string // by slot
	conns  map[string]*slotConn
}

type slotConn struct {
	net.Conn
	r    *respreply.Reader
	stop func() bool
}

func (c *slotClient) run(stop *atomic.Bool, rng *rand.Rand, keys int, moving bool, seen *slotTimes) error {
	value := make([]byte, migrationValue)
	cryptorand.Read(value)
	for ; !stop.Load(); time.Sleep(probePause) {
		key := keyName(rng.IntN(keys))
		for isMoving(key) != moving {
			key = keyName(rng.IntN(keys))
		}
		request, writes := appendCommand(nil, "GET", key), seen.requests%mixParts == 0
		if writes {
			request = appendCommand(nil, "SET", key, value)
		}
		sent := time.Now()
		redirected, err := c.send(slot.Of(key), request)
		if err != nil {
			return fmt.Errorf("a request for %s: %w", key, err)
		}
		took := time.Since(sent)
		if seen.requests++; writes {
			seen.sets.add(took)
		}
		if redirected {
			seen.redirected = max(seen.redirected, took)
		}
		if moving {
			seen.moving = max(seen.moving, took)
		} else {
			seen.other = max(seen.other, took)
		}
	}
	return nil
}

// send returns once the slot's owner has answered a request.
func (c *slotClient) send(hashSlot int, request []byte) (redirected bool, err error) {
	for try := range probeRedirects {
		conn, err := c.connect(cmp.Or(c.owners[hashSlot], c.first))
		if err != nil {
			return false, err
		}
		if _, err := conn.Write(request); err != nil {
			return false, err
		}
		reply, err := conn.r.Next()
		switch {
		case err != nil:
			return false, err
		case reply.Null:
			return false, errors.New("the key is missing")
		case reply.Err == nil:
			return try > 0, nil
		}
		words := strings.Fields(reply.Err.Error())
		if len(words) != 3 || words[0] != "MOVED" {
			return false, fmt.Errorf("the server answered %w", reply.Err)
		}
		c.owners[hashSlot] = words[2]
	}
	return true, errors.New("too many redirects")
}

func (c *slotClient) connect(addr string) (*slotConn, error) {
	if c.conns[addr] == nil {
		conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(c.ctx, "tcp", addr)
		if err != nil {
			return nil, err
		}
		c.conns[addr] = &slotConn{conn, respreply.NewReader(conn), context.AfterFunc(c.ctx, func() { conn.Close() })}
	}
	return c.conns[addr], nil
}

func (c *slotClient) close() {
	for _, conn := range c.conns {
		conn.stop()
		conn.Close()
	}
}
