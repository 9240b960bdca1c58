package exporter

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/tidwall/redcon"

	"github.com/redoubtdb/redoubt/internal/net/quickack"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
)

// handshakeTimeout is how long a connection may take to request a sync.
const handshakeTimeout = time.Minute

// client is a connection to a Port.
type client struct {
	Port
	server    *Server
	identity  identity
	histories *histories
	log       *slog.Logger

	nc         net.Conn
	in         *resp.Reader
	disconnect context.CancelFunc
	login      login
	user       string // that login means
	fileOnly   bool   // it wants no stream after the RDB file
	listens    bool   // it has announced a port, as every server does
	lineage    string // of its next history, if it is admitted as an exception
}

// serve answers the handshake, and then replicates.
func (c *client) serve(ctx context.Context, nc net.Conn) error {
	ctx, c.disconnect = context.WithCancel(ctx)
	defer c.disconnect()
	context.AfterFunc(ctx, func() { _ = nc.Close() })
	c.nc, c.in = nc, resp.NewReader(resp.Limits{QueryBuffer: 256 << 10})
	if c.server.TLS != nil {
		c.nc = tls.Server(quickack.Conn(nc), c.server.TLS())
	}
	late := time.AfterFunc(handshakeTimeout, c.disconnect)
	defer late.Stop()
	for {
		args, err := c.next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		reply := "OK"
		switch name, n := strings.ToUpper(args[0]), len(args)-1; {
		case name == "PING":
			reply = "PONG"
		case name == "AUTH" && (n == 1 || n == 2):
			err = c.authenticate(ctx, args[1:])
		case name == "REPLCONF" && n%2 == 0:
			err = c.configure(args[1:])
		case name == "SYNC" && n == 0, name == "PSYNC" && n == 2:
			if err = c.authorize(ctx, name, args[1:]); err == nil {
				late.Stop()
				return c.whileAuthorized(ctx, func() error { return c.replicate(ctx, args[1:]) })
			}
		case name == "POST", name == "HOST:": // a browser
			return nil
		default:
			err = errors.New("unknown command or wrong number of arguments: redoubt export serves only replicas and redis-cli --rdb")
		}
		if err == nil {
			err = c.answer(reply)
		} else {
			err = c.refuse(ctx, err)
		}
		if err != nil {
			return err
		}
	}
}

// next reads a command.
func (c *client) next() ([]string, error) {
	for {
		args, ok, err := c.in.Next()
		if err == nil && !ok {
			err = c.in.Fill(c.nc)
		}
		if err != nil {
			return nil, err
		}
		if ok && len(args) > 0 {
			words := make([]string, len(args))
			for i, a := range args {
				words[i] = string(a)
			}
			return words, nil
		}
	}
}

func (c *client) answer(status string) error {
	_, err := c.nc.Write(redcon.AppendString(nil, status))
	return err
}

// refuse sends an error reply, at the pace that the server allows.
func (c *client) refuse(ctx context.Context, failure error) error {
	if err := c.server.refusals.Wait(ctx); err != nil {
		return err
	}
	var line []byte
	if reply, ok := errors.AsType[respreply.Error](failure); ok {
		line = redcon.AppendError(nil, string(reply))
	} else {
		const longest = 240 // a replica reads at most 256 bytes of a line
		text := "ERR " + failure.Error()
		line = redcon.AppendError(nil, text[:min(len(text), longest)])
	}
	_, err := c.nc.Write(line)
	return err
}

// configure takes the options of REPLCONF. Capabilities are offers, which a primary may ignore.
func (c *client) configure(options []string) error {
	for o := range slices.Chunk(options, 2) {
		switch strings.ToLower(o[0]) {
		case "listening-port":
			c.listens = true
		case "rdb-only":
			c.fileOnly = o[1] == "1"
		case "rdb-filter-only":
			return errors.New("redoubt export does not filter the RDB file")
		}
	}
	return nil
}
