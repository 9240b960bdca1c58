package sentinel

import (
	"sync"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// connOf is the connection whose command runs.
func connOf(x *command.Ctx) *conn { return x.Session.(*conn) }

// commands is the table. It is built once, since rows are completed in place.
var commands = sync.OnceValue(func() *command.Table {
	var t *command.Table
	t = command.NewTable(command.Introspection(func() *command.Table { return t }), connectionRows(), tellingRows(), pubSubRows())
	return t
})

const anywhere = command.NoScript | command.Loading | command.Stale

func connectionRows() []*command.Command {
	row := func(name, since, summary string, arity int, handler func(*command.Ctx)) *command.Command {
		return &command.Command{Name: name, Group: "connection", Since: since, Summary: summary, Arity: arity,
			Flags: anywhere | command.Fast | command.NoAuth, Categories: command.CatConnection, Handler: handler}
	}
	client := row("client", "2.4.0", "Tells and names the connection", -2, nil)
	client.Sub = []*command.Command{
		row("id", "5.0.0", "Returns the connection's number", 2, func(x *command.Ctx) { x.Out.Int(connOf(x).id) }),
		row("getname", "2.6.9", "Returns the connection's name", 2, getName),
		row("setname", "2.6.9", "Names the connection", 3, setName),
		row("setinfo", "7.2.0", "Takes the name and version of the client's library", 4, func(x *command.Ctx) { x.Out.OK() }),
	}
	return []*command.Command{
		row("ping", "1.0.0", "Answers PONG", -1, ping),
		row("auth", "1.0.0", "Accepts any password, as none is needed", -2, auth),
		row("hello", "6.0.0", "Chooses the protocol version", -1, hello),
		row("quit", "1.0.0", "Ends the connection", -1, func(x *command.Ctx) { connOf(x).over = true; x.Out.OK() }),
		client,
	}
}

func pubSubRows() []*command.Command {
	row := func(name, summary string, arity int, handler func(*command.Ctx)) *command.Command {
		return &command.Command{Name: name, Group: "pubsub", Since: "2.0.0", Summary: summary, Arity: arity,
			Flags: anywhere | command.PubSub, Categories: command.CatPubSub, Handler: handler}
	}
	channels := func(c *conn) *names { return &c.channels }
	patterns := func(c *conn) *names { return &c.patterns }
	return []*command.Command{
		row("subscribe", "Waits for events by their names", -2, subscribe(channels)),
		row("psubscribe", "Waits for events whose names match patterns", -2, subscribe(patterns)),
		row("unsubscribe", "Ends SUBSCRIBE", -1, unsubscribe(channels)),
		row("punsubscribe", "Ends PSUBSCRIBE", -1, unsubscribe(patterns)),
	}
}

// whileSubscribed tells whether a RESP2 client may send a command while it waits for events, which
// it could not tell from other replies.
func whileSubscribed(cmd *command.Command) bool {
	return cmd.Flags&command.PubSub != 0 || cmd.Name == "ping" || cmd.Name == "quit"
}

func ping(x *command.Ctx) {
	var text []byte
	switch len(x.Args) {
	case 1:
	case 2:
		text = x.Args[1]
	default:
		x.Out.Error("ERR wrong number of arguments for 'ping' command")
		return
	}
	switch {
	case connOf(x).subscribed() && x.Out.Proto < 3:
		x.Out.Array(2)
		x.Out.BulkString("pong")
		x.Out.Bulk(text)
	case text != nil:
		x.Out.Bulk(text)
	default:
		x.Out.SimpleString("PONG")
	}
}

func auth(x *command.Ctx) {
	if len(x.Args) > 3 {
		x.SyntaxError()
		return
	}
	x.Out.OK()
}

const errClientName command.Error = "ERR Client names cannot contain spaces, newlines or special characters."

// validName: printable ASCII without space, as Redis demands.
func validName(name []byte) bool {
	for _, b := range name {
		if b < '!' || b > '~' {
			return false
		}
	}
	return true
}

func getName(x *command.Ctx) {
	if name := connOf(x).name; name != "" {
		x.Out.BulkString(name)
		return
	}
	x.Out.Null()
}

func setName(x *command.Ctx) {
	if !validName(x.Args[2]) {
		x.Error(errClientName)
		return
	}
	connOf(x).name = string(x.Args[2])
	x.Out.OK()
}

// hello takes any credentials, like auth.
func hello(x *command.Ctx) {
	c, proto, next := connOf(x), x.Out.Proto, 1
	if len(x.Args) > 1 {
		v, ok := resp.ParseInt(x.Args[1])
		if !ok {
			x.Out.Error("ERR Protocol version is not an integer or out of range")
			return
		}
		if v < 2 || v > 3 {
			x.Out.Error("NOPROTO unsupported protocol version")
			return
		}
		proto, next = int(v), 2
	}
	name := c.name
	for ; next < len(x.Args); next++ {
		more := len(x.Args) - 1 - next
		switch opt := x.Args[next]; {
		case command.EqualFold(opt, "AUTH") && more >= 2:
			next += 2
		case command.EqualFold(opt, "SETNAME") && more >= 1:
			next++
			if !validName(x.Args[next]) {
				x.Error(errClientName)
				return
			}
			name = string(x.Args[next])
		default:
			x.Out.Error("ERR Syntax error in HELLO option '" + string(opt) + "'")
			return
		}
	}
	c.name, x.Out.Proto = name, proto
	x.Out.Map(6)
	x.Out.BulkString("server")
	x.Out.BulkString("redis")
	x.Out.BulkString("version")
	x.Out.BulkString(c.srv.cfg.Version)
	x.Out.BulkString("proto")
	x.Out.Int(int64(proto))
	x.Out.BulkString("id")
	x.Out.Int(c.id)
	x.Out.BulkString("mode")
	x.Out.BulkString("sentinel")
	x.Out.BulkString("modules")
	x.Out.Array(0)
}
