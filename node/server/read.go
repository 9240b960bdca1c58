package server

import (
	"errors"
	"os"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/quickack"
	"github.com/redoubtdb/redoubt/relay/channel"
)

// Bounds of a connection's read buffer.
const (
	// longCommand is how many bytes of a command that is still arriving are worth a goroutine. A stream stays longer with
	// its loop, which has to read the link anyway.
	longCommand       = 32 << 10
	longStreamCommand = 256 << 10
	// smallBuffer is a read buffer, in bytes, that an idle connection may keep;
	// a larger one is given back after idleAfter.
	smallBuffer = 1 << 10
	idleAfter   = 2 * time.Second
)

// fill reads what has arrived, waiting for it at most as long as `timeout`. A
// client found idle gives back the buffer that a busier time has left it.
func (c *conn) fill() error {
	if c.newLimits.Swap(false) {
		c.rd.SetLimits(c.limits())
	}
	if err := c.reserveInput(); err != nil {
		return err
	}

	// Usually the loop waits for the client. The rest of this function is for one that has its own goroutine.
	if c.loop != nil && len(c.early) == 0 && !c.awaitsLongCommand() {
		return c.park()
	}
	c.alone()

	timeout := time.Duration(c.srv.cfg.Timeout.Load()) * time.Second
	if c.session.Subscribed() {
		timeout = 0 // it waits for others to say something
	}
	if c.rd.Size() > smallBuffer && c.rd.Buffered() == 0 && (timeout == 0 || timeout > idleAfter) {
		err := c.fillWithin(idleAfter)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		c.rd.Release()
		c.bufferSize.Store(int64(c.rd.Size()))
		timeout = max(0, timeout-idleAfter)
	}
	return c.fillWithin(timeout)
}

// awaitsLongCommand reports whether the command that is still arriving is worth a goroutine.
func (c *conn) awaitsLongCommand() bool {
	buffered := c.rd.Buffered()
	return buffered >= longCommand && (c.stream() == nil || buffered >= longStreamCommand)
}

// fillWithin reads, waiting at most d; 0 waits for as long as it takes.
func (c *conn) fillWithin(d time.Duration) error {
	switch {
	case d > 0:
		c.deadline.Store(true)
		c.nc.SetReadDeadline(time.Now().Add(d))
	case c.deadline.Load():
		c.deadline.Store(false)
		c.nc.SetReadDeadline(time.Time{})
	}
	forPrimary := c.forPrimary.Load()
	if forPrimary {
		c.reading.Store(true)
		if c.mustMove() { // whoever said so may not have seen it read
			c.wakeToMove()
		}
	}
	c.awaitsClient.Store(true)
	err := c.read()
	c.awaitsClient.Store(false)
	if forPrimary {
		c.reading.Store(false)
	}
	return err
}

// read reads once.
func (c *conn) read() error {
	err := c.rd.Fill(c)
	c.bufferSize.Store(int64(c.rd.Size()))
	c.received.Store(int64(c.rd.Received()))
	return err
}

// Read reads from the client, counting, for the reader's Fill. By now Fill has
// made room for it.
func (c *conn) Read(b []byte) (int, error) {
	c.weigh()
	c.session.Heard()
	if len(c.early) > 0 {
		n := copy(b, c.early)
		c.early = c.early[n:]
		return n, nil
	}
	n, err := c.hear(b)
	if c.watched != nil && c.stream() == nil {
		quickack.AfterRead(c.watched, n)
	}
	if l := c.link(); l != nil {
		n, err = l.decode(b[:n], err)
	}
	c.heard.Add(int64(n))
	if c.known || n > 0 && !channel.BeginsProbe(b[:n]) {
		c.srv.Stats.NetInput.Add(uint64(n))
		c.srv.Stats.Reads.Add(1)
	}
	return n, err
}

// hear reads without waiting if the goroutine is a loop's.
func (c *conn) hear(b []byte) (int, error) {
	if c.driver == nil {
		return c.nc.Read(b)
	}
	if t := c.tls(); t != nil {
		return t.ReadNow(b)
	}
	return c.watched.ReadNow(b)
}
