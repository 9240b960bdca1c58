package engine

import (
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/pubsub"
	"github.com/redoubtdb/redoubt/node/keyspace"
)

// Keyspace notifications. A primary tells of what commands do, a replica of the effects that it
// applies, of which an expired key is a deletion like any other. Each node has its own notify-keyspace-events.
// What a client sets on the primary is also shard state, which every later primary inherits.

// notifying is notify-keyspace-events.
type notifying struct {
	classes  [128]bool // by their letter
	keyspace bool      // in channels of keys
	keyevent bool      // in channels of events
}

const (
	notifyAll = "g$lshzxetd"          // what A stands for, in the order in which Redis shows it
	notifyAny = notifyAll + "n" + "m" // all classes
)

// Notify is notify-keyspace-events. The lock is held for this and SetNotify.
func (e *Engine) Notify() string {
	var b strings.Builder
	shown := func(letters string) {
		for _, c := range letters {
			if e.notify.classes[c] {
				b.WriteRune(c)
			}
		}
	}
	if shown(notifyAll); b.Len() == len(notifyAll) {
		b.Reset()
		b.WriteByte('A')
	}
	shown("n")
	if e.notify.keyspace {
		b.WriteByte('K')
	}
	if e.notify.keyevent {
		b.WriteByte('E')
	}
	shown("m")
	return b.String()
}

// SetNotify changes notify-keyspace-events; false: the letters make no sense.
func (e *Engine) SetNotify(letters string) bool {
	var n notifying
	for _, c := range letters {
		switch {
		case c == 'A':
			for _, c := range notifyAll {
				n.classes[c] = true
			}
		case c == 'K':
			n.keyspace = true
		case c == 'E':
			n.keyevent = true
		case strings.ContainsRune(notifyAny, c):
			n.classes[c] = true
		default:
			return false
		}
	}
	e.notify = n
	e.hearOfNewKeys()
	return true
}

// notifySource is where the value of notify-keyspace-events comes from.
type notifySource struct {
	configured string // by the node's configuration or the cluster's parameters
	unlogged   bool   // a client has set it during this term, and the log does not have that yet
}

// NotifyConfigured says that the present value comes from the node's configuration or the
// cluster's parameters. The lock is held.
func (e *Engine) NotifyConfigured() {
	e.notifyFrom = notifySource{configured: e.Notify()}
	if e.term != nil {
		e.inheritNotify()
	}
}

// ConfiguredNotify is the value as of the last NotifyConfigured. The lock is held.
func (e *Engine) ConfiguredNotify() string { return e.notifyFrom.configured }

// NotifySetByClient says that the command under way has set the present value. The lock is held.
func (e *Engine) NotifySetByClient() {
	e.notifyFrom.unlogged = e.term != nil
	e.logNotify()
	e.WaitForAll()
}

// logNotify logs the value that a client has set, in the unit under way, if the log has room.
func (e *Engine) logNotify() {
	if !e.notifyFrom.unlogged || !e.mayLogState(0) {
		return
	}
	e.notifyFrom.unlogged = false
	now := keyspace.NotifyOverride{Value: e.Notify(), Replaces: e.notifyFrom.configured}
	if was := e.ks.NotifyOverride(); was == nil && now.Value != now.Replaces || was != nil && *was != now {
		e.ks.SetNotifyOverride(now)
		e.logState(command.EffectNotify, now.Value, now.Replaces)
	}
}

// inheritNotify takes over the value that a client has set on an earlier primary.
func (e *Engine) inheritNotify() {
	e.notifyFrom.unlogged = false
	if o := e.ks.NotifyOverride(); o != nil && o.Replaces == e.notifyFrom.configured {
		e.SetNotify(o.Value)
	}
}

// hearOfNewKeys makes the data tell of keys that are added, if anybody is to be told.
func (e *Engine) hearOfNewKeys() {
	e.ks.Added = nil
	if e.notify.classes[command.EventNew] {
		e.ks.Added = func(db int, key []byte) { e.notifyOf(command.EventNew, "new", db, key) }
	}
}

// notifyOf tells those who listen of an event.
func (e *Engine) notifyOf(class command.EventClass, event string, db int, key []byte) {
	if !e.notify.classes[class] || e.listeners.Names(pubsub.Channel)+e.listeners.Names(pubsub.Pattern) == 0 && e.messages.backlog == nil {
		return
	}
	where := "@" + strconv.Itoa(db) + "__:"
	if e.notify.keyspace {
		e.broadcast(keptMessage{kind: pubsub.Channel, channel: append([]byte("__keyspace"+where), key...), text: []byte(event)})
	}
	if e.notify.keyevent {
		e.broadcast(keptMessage{kind: pubsub.Channel, channel: []byte("__keyevent" + where + event), text: key})
	}
}
