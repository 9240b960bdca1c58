package workload

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/internal/slot"
)

// maxRedirects is how often an operation follows MOVED. Nodes that are cut off from etcd may redirect in a circle.
const maxRedirects = 5

// router is what a Client knows of a cluster. It learns only from its own replies, so it keeps asking a slot's
// earlier owner until that node redirects it.
type router struct {
	position int             // of the replica in each shard, or anyNode
	current  Target          // of the client's connection
	idle     map[string]link // its other connections, by address
	owners   map[int]Target  // by slot
}

// link is a connection to a node.
type link struct {
	db     *redis.Client
	conn   *redis.Conn
	serial int // unique in the round
}

func (l *link) close() {
	if l.conn != nil {
		l.conn.Close()
		l.db.Close()
	}
	*l = link{}
}

func newRouter() *router {
	return &router{position: anyNode, idle: map[string]link{}, owners: map[int]Target{}}
}

// forgetCurrent drops the routes to the current node.
func (rt *router) forgetCurrent() {
	maps.DeleteFunc(rt.owners, func(_ int, t Target) bool { return t == rt.current })
}

// switchTo makes the connection to a node the current one, and reports whether there is one.
func (c *Client) switchTo(ctx context.Context, t Target) bool {
	rt := c.router
	if c.conn != nil {
		rt.idle[rt.current.Addr] = c.link
	}
	c.link, rt.current = rt.idle[t.Addr], t
	delete(rt.idle, t.Addr)
	return c.conn != nil || c.dial(ctx)
}

// keyOf returns the first key of one of the workloads' commands, or "".
func keyOf(command []any) string {
	at := slices.Index(command, any("STREAMS")) + 1
	switch {
	case at > 0:
	case command[0] == "FUNCTION":
		return ""
	case command[0] == "XGROUP":
		at = 2
	case command[0] == "EVAL_RO":
		at = 3
	default:
		at = 1
	}
	key, _ := command[min(at, len(command)-1)].(string)
	return key
}

// follow runs an operation on the node that serves a key, which may be "", and follows redirects. A redirected
// operation has not run, so the result is that of the last attempt. After WATCH it stays on its connection.
func (c *Client) follow(key string, op func(context.Context) (any, error)) Result {
	rt, at := c.router, slot.Of([]byte(key))
	next, known := rt.owners[at]
	known = known && key != ""
	for redirects := 0; ; redirects++ {
		if known && !c.watches && c.conn != nil {
			c.switchTo(context.Background(), next)
		}
		r := c.attempt(op)
		if r.Err == nil {
			if key != "" {
				rt.owners[at] = rt.current
			}
			return r
		}
		if next, known = c.env.redirect(r.Err.Error(), rt.position); !known {
			return c.checkRefusal(r)
		}
		if c.watches || next == rt.current || redirects == maxRedirects {
			return r
		}
	}
}

// checkRefusal reports an error that a cluster hides from its clients by holding or redirecting their requests.
func (c *Client) checkRefusal(r Result) Result {
	reply := r.Err.Error()
	code, _, _ := strings.Cut(reply, " ")
	switch {
	case r.Outcome == Unknown:
	case slices.Contains([]string{"ASK", "TRYAGAIN", "CLUSTERDOWN", "LOADING", "READONLY", "UNBLOCKED"}, code):
		c.env.Report(checkRouting, "p%d: %s has answered %s", r.Process, r.Node, reply)
	case c.undeclared && strings.Contains(reply, "non local key"):
		r.Outcome = Refused // all keys of a script are in one slot, so its first command has failed
	}
	return r
}

// scriptKeys returns the arguments of a script from the number of its keys on, without its other arguments.
func (c *Client) scriptKeys(key string) []any {
	if c.router == nil {
		return []any{0}
	}
	return []any{1, key}
}

// evalKeys is scriptKeys for a script that may leave its key undeclared. The node then has to refuse the key while
// its slot is fenced.
func (c *Client) evalKeys(key string) []any {
	if c.router != nil {
		_, known := c.router.owners[slot.Of([]byte(key))]
		if c.undeclared = known && c.Rand.IntN(4) == 0; c.undeclared {
			return []any{0}
		}
	}
	return c.scriptKeys(key)
}
