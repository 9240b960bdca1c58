// Package wire is the importer's side of a connection in RESP2.
//
// Client libraries do not serve here: they connect again unnoticed, whereas a broken connection is how
// an import learns that a server may have restarted, and they neither hand over the bytes of a
// replication stream nor count them.
package wire

import (
	"context"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/tidwall/redcon"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
)

// silence is how long a read or write may make no progress; Redis's repl-timeout is the same.
const silence = time.Minute

// writeChunk is how many bytes are written under one deadline.
const writeChunk = 1 << 20

// Dialer makes a connection that is logged in and ends with ctx.
type Dialer func(ctx context.Context) (*Conn, error)

// Conn is a connection to a server. One goroutine may write while another reads.
type Conn struct {
	*respreply.Reader
	nc   net.Conn
	stop func() bool
}

// NewConn takes nc over, and closes it when ctx ends.
func NewConn(ctx context.Context, nc net.Conn) *Conn {
	return &Conn{Reader: respreply.NewReader(patient{nc}), nc: nc, stop: context.AfterFunc(ctx, func() { nc.Close() })}
}

type patient struct{ net.Conn }

func (p patient) Read(b []byte) (int, error) {
	_ = p.SetReadDeadline(time.Now().Add(silence)) // fails only where Read does
	return p.Conn.Read(b)
}

// Close ends the connection, and whatever waits for it.
func (c *Conn) Close() {
	c.stop()
	c.nc.Close()
}

// SendBytes writes what is encoded already.
func (c *Conn) SendBytes(b []byte) error {
	for piece := range slices.Chunk(b, writeChunk) {
		_ = c.nc.SetWriteDeadline(time.Now().Add(silence)) // fails only where Write does
		if _, err := c.nc.Write(piece); err != nil {
			return err
		}
	}
	return nil
}

// Send writes commands without waiting for replies.
func (c *Conn) Send(commands ...[]string) error {
	var b []byte
	for _, args := range commands {
		b = redcon.AppendArray(b, len(args))
		for _, a := range args {
			b = redcon.AppendBulkString(b, a)
		}
	}
	return c.SendBytes(b)
}

// Do runs a command. An error reply is its error.
func (c *Conn) Do(args ...string) (respreply.Reply, error) {
	replies, err := c.Pipe(args)
	if err != nil {
		return respreply.Reply{}, err
	}
	return replies[0], replies[0].Err
}

// Pipe runs commands in one round trip. Error replies are among the replies.
func (c *Conn) Pipe(commands ...[]string) ([]respreply.Reply, error) {
	err := c.Send(commands...)
	replies := make([]respreply.Reply, len(commands))
	for i := 0; i < len(replies) && err == nil; i++ {
		replies[i], err = c.Next()
	}
	return replies, err
}

// All is Pipe that fails with the first error reply.
func (c *Conn) All(commands ...[]string) ([]respreply.Reply, error) {
	replies, err := c.Pipe(commands...)
	for i := 0; i < len(replies) && err == nil; i++ {
		err = replies[i].Err
	}
	return replies, err
}

// Select chooses a database.
func (c *Conn) Select(db int) error {
	_, err := c.Do("SELECT", strconv.Itoa(db))
	return err
}

// ForKeys is a command for each key, which comes behind its words.
func ForKeys(keys []string, words ...string) [][]string {
	commands := make([][]string, len(keys))
	for i, key := range keys {
		commands[i] = append(slices.Clip(words), key)
	}
	return commands
}

// Scan is a step of SCAN; the walk is over when next is "0".
func (c *Conn) Scan(cursor string, count int) (next string, keys []string, err error) {
	r, err := c.Do("SCAN", cursor, "COUNT", strconv.Itoa(count))
	for _, key := range r.At(1).List {
		keys = append(keys, key.String())
	}
	return r.At(0).String(), keys, err
}
