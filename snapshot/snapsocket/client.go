package snapsocket

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/redoubtdb/redoubt/snapshot"
)

// Client is a connection to a node, for at most one Read.
type Client struct {
	Identity
	conn    net.Conn
	in      *bufio.Reader
	release func() bool
}

// Dial connects and reads the node's identity. The connection ends with ctx, or with Close.
func Dial(ctx context.Context, path string) (*Client, error) {
	conn, err := dial(ctx, path)
	if err != nil {
		return nil, err
	}
	c := &Client{conn: conn, in: bufio.NewReader(conn), release: context.AfterFunc(ctx, func() { conn.Close() })}
	if err := c.readLine(&c.Identity); err != nil {
		c.Close()
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	return c, nil
}

// Close closes the connection.
func (c *Client) Close() {
	c.release()
	c.conn.Close()
}

// Read is snapshot.NodeOptions.Read. It calls began when the node has agreed to freeze its data.
func (c *Client) Read(ctx context.Context, w io.Writer, began func(primary bool)) (found snapshot.Shard, err error) {
	if _, err := io.WriteString(c.conn, saveRequest); err != nil {
		return found, err
	}
	var a answer
	if err := c.readLine(&a); err != nil {
		return found, cmp.Or(ctx.Err(), err)
	}
	if a.Refusal != "" {
		return found, errors.New(a.Refusal)
	}
	began(a.Primary)
	if found, err = snapshot.ReceiveMemory(c.in)(ctx, w); err != nil {
		return found, fmt.Errorf("the transfer ended early: %w", cmp.Or(ctx.Err(), err))
	}
	return found, nil
}

func (c *Client) readLine(v any) error {
	line, err := c.in.ReadBytes('\n')
	if err != nil {
		return err
	}
	return json.Unmarshal(line, v)
}
