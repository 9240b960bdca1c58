package command

import (
	"math"
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// # Blocking commands
//
// A blocking command (BLPOP, XREAD BLOCK, ...) has the flag Blocking and is
// written like any other: it looks for what it is asked for, and if there is
// something it answers, with effects that name the outcome (BLPOP k 0 has the
// effect LPOP k). If there is nothing it asks to wait:
//
//	until, ok := c.Timeout(len(c.Args) - 1)
//	...
//	if !c.Block(Wait{Keys: keys, Type: keyspace.TypeList, Until: until}) {
//		c.Out.NullArray() // in a transaction or script: as if the time had passed
//	}
//
// and returns without a reply when Block says true. When a unit of the log (a
// command, a transaction, on a replica an entry) has ended and one of the keys holds
// a value of the type, the whole command is run again, as the client's and as a unit
// of its own right behind the one that woke it; it then answers or asks to
// wait again, which leaves it its place in the queue. Whoever waits longest on a
// key comes first, keys in the order in which they became ready. When the time has
// passed and the keys have nothing for it, the client is answered a null array.
//
// What wakes is Ctx.Changed, so handlers report a change after they made it; see
// Wakes for what does not.

// Wakes reports whether a change that is notified under an event may be what somebody
// waits for. What groups do with a stream, and a trim, gives nobody more to read.
func Wakes(class EventClass, event string) bool {
	switch class {
	case EventKeyMiss:
		return false
	case EventStream:
		return event == "xadd" || event == "xgroup-destroy"
	}
	return true
}

// Wait says what a command that found nothing waits for.
type Wait struct {
	// Keys are the keys, in the connection's database, any of which will do.
	Keys [][]byte
	// Type is the type that a key has to hold for the command to be run again.
	Type keyspace.Type
	// AnyChange runs the command again also when a key is deleted or comes to hold
	// another type, so that it can say so (XREADGROUP).
	AnyChange bool
	// Until is when the client is answered that nothing came, in Unix
	// milliseconds; 0 waits for ever. A command that is run again keeps its first.
	Until int64
	// Claims runs the command again also when entries of one of its streams are
	// delivered or released (XREADGROUP CLAIM); see PendingListener.
	Claims bool
	// Retry is when the command is run again though nothing has changed, in Unix
	// milliseconds; 0: never. Each run of the command sets it again.
	Retry int64
	// Args is what is run again in the place of the request as it came, with what
	// depends on the time of the request replaced (XREAD's $); nil: Ctx.Args.
	Args [][]byte

	timeout timeoutArg
}

// timeoutArg is where a request has its timeout.
type timeoutArg struct {
	index  int
	millis bool // otherwise it is in seconds
}

// Remaining is the request with the timeout that is left at now, in Unix milliseconds. That is at
// least a millisecond, since zero means no timeout.
func (w Wait) Remaining(now int64) [][]byte {
	if w.Until == 0 {
		return w.Args
	}
	ms := max(1, w.Until-now)
	text := strconv.FormatInt(ms, 10)
	if !w.timeout.millis {
		text = strconv.FormatFloat(float64(min(ms, maxTimeoutMillis))/1000, 'f', 3, 64)
	}
	args := slices.Clone(w.Args)
	args[w.timeout.index] = []byte(text)
	return args
}

// maxTimeoutMillis is a timeout of over 100,000 years, which a float64 still holds exactly.
const maxTimeoutMillis = 1 << 52

// PendingListener is a Listener that also hears when entries of a stream are delivered or
// released, which has no event. It serves waits with Claims.
type PendingListener interface {
	PendingChanged(db int, key []byte)
}

func (c *Ctx) pendingChanged(key []byte) {
	if l, ok := c.Listener.(PendingListener); ok {
		l.PendingChanged(c.DB, key)
	}
}

// Blocker lets the client of the command that is being run wait.
type Blocker interface {
	// Block copies what it keeps of w.
	Block(w Wait)
}

// Block lets the client wait. False: it cannot here, inside a transaction or
// script, and the command answers as if the time had passed already.
func (c *Ctx) Block(w Wait) bool {
	if c.Blocker == nil {
		return false
	}
	if w.Args == nil {
		w.Args = c.Args
	}
	w.timeout = c.timeout
	c.Blocker.Block(w)
	return true
}

const (
	errTimeoutNotFloat   Error = "ERR timeout is not a float or out of range"
	errTimeoutNotInteger Error = "ERR timeout is not an integer or out of range"
	errTimeoutNegative   Error = "ERR timeout is negative"
	errTimeoutRange      Error = "ERR timeout is out of range"
)

// Timeout reads argument i as a timeout in seconds, which may have decimals, and
// returns when it ends as Wait.Until has it; otherwise it answers what is wrong.
func (c *Ctx) Timeout(i int) (until int64, ok bool) {
	c.timeout = timeoutArg{index: i}
	seconds, ok := resp.ParseLongDouble(c.Args[i])
	if !ok {
		c.Error(errTimeoutNotFloat)
		return 0, false
	}
	ms, ok := seconds.CeilTimes(1000)
	if !ok {
		c.Error(errTimeoutRange)
		return 0, false
	}
	return c.until(ms)
}

// TimeoutMillis is Timeout for whole milliseconds.
func (c *Ctx) TimeoutMillis(i int) (until int64, ok bool) {
	c.timeout = timeoutArg{index: i, millis: true}
	ms, ok := resp.ParseInt(c.Args[i])
	if !ok {
		c.Error(errTimeoutNotInteger)
		return 0, false
	}
	return c.until(ms)
}

func (c *Ctx) until(ms int64) (int64, bool) {
	switch {
	case ms < 0:
		c.Error(errTimeoutNegative)
		return 0, false
	case ms == 0:
		return 0, true
	case ms > math.MaxInt64-c.Now:
		c.Error(errTimeoutRange)
		return 0, false
	}
	return c.Now + ms, true
}
