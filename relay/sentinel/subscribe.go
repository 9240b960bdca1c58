package sentinel

import (
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
)

// names are channels or patterns, in the order in which they were subscribed to.
type names []string

func (n *names) add(name string) {
	if !slices.Contains(*n, name) {
		*n = append(*n, name)
	}
}

func (n *names) remove(name string) {
	if i := slices.Index(*n, name); i >= 0 {
		*n = slices.Delete(*n, i, i+1)
	}
}

// subscribed tells whether the client waits for events. Its own goroutine may ask without the lock.
func (c *conn) subscribed() bool { return len(c.channels)+len(c.patterns) > 0 }

func subscribe(of func(*conn) *names) func(*command.Ctx) {
	return func(x *command.Ctx) {
		c := connOf(x)
		c.srv.subscribe(c)
		for _, name := range x.Args[1:] {
			if len(c.channels)+len(c.patterns) >= maxSubscriptions {
				x.Out.Error("ERR too many subscriptions")
				return
			}
			of(c).add(string(name))
			c.confirm(x, string(name))
		}
	}
}

func unsubscribe(of func(*conn) *names) func(*command.Ctx) {
	return func(x *command.Ctx) {
		c := connOf(x)
		var leave []string
		for _, name := range x.Args[1:] {
			leave = append(leave, string(name))
		}
		if len(leave) == 0 {
			leave = slices.Clone(*of(c))
		}
		for _, name := range leave {
			of(c).remove(name)
			c.confirm(x, name)
		}
		if len(leave) == 0 {
			x.Out.Push(3)
			x.Out.BulkString(x.Cmd.Name)
			x.Out.Null()
			x.Out.Int(int64(len(c.channels) + len(c.patterns)))
		}
	}
}

// confirm answers that a subscription has begun or ended.
func (c *conn) confirm(x *command.Ctx, name string) {
	x.Out.Push(3)
	x.Out.BulkString(x.Cmd.Name)
	x.Out.BulkString(name)
	x.Out.Int(int64(len(c.channels) + len(c.patterns)))
}

// tell writes an event for each subscription that it is meant for. The lock is held.
func (c *conn) tell(e event) {
	text := e.plain
	if c.overTLS {
		text = e.overTLS
	}
	if slices.Contains(c.channels, e.channel) {
		c.out.Push(3)
		c.out.BulkString("message")
		c.out.BulkString(e.channel)
		c.out.BulkString(text)
	}
	for _, p := range c.patterns {
		if command.Match([]byte(p), []byte(e.channel), false) {
			c.out.Push(4)
			c.out.BulkString("pmessage")
			c.out.BulkString(p)
			c.out.BulkString(e.channel)
			c.out.BulkString(text)
		}
	}
}
