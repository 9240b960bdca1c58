package broker

import (
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/node/pubsub"
)

// NotifyEnv is what a Notifier needs from the engine. Notifier.Event does not use it.
type NotifyEnv struct {
	// Keyspace returns the current data, which includes the shard state.
	Keyspace func() *keyspace.Keyspace
	Primary  func() bool
	// MayLogState reports whether the current unit may log size bytes of shard state, and LogState logs an effect.
	MayLogState func(size int64) bool
	LogState    func(effect string, args ...string)
	// WaitForAll holds the current reply until everything executed so far is committed.
	WaitForAll func()
}

// Notifier publishes keyspace notifications. A primary reports what commands do. A replica reports the effects
// that it applies, in which an expiry is an ordinary deletion.
//
// Each node has its own notify-keyspace-events. A value that a client sets on the primary is also shard state,
// which every later primary inherits.
type Notifier struct {
	env     NotifyEnv
	to      *Subscribers
	setting NotifySetting
}

// NewNotifier returns a notifier with all events turned off.
func NewNotifier(to *Subscribers, env NotifyEnv) Notifier { return Notifier{env: env, to: to} }

// Enabled reports whether a write can cause a notification.
func (n *Notifier) Enabled() bool { return n.setting.events.keyspace || n.setting.events.keyevent }

// NotifySetting is notify-keyspace-events and where it comes from.
type NotifySetting struct {
	events     eventFilter
	configured string // by the node's configuration or the cluster's parameters
	unlogged   bool   // a client has set it during this term, and the log does not have that yet
}

// eventFilter is a parsed value of notify-keyspace-events.
type eventFilter struct {
	classes  [128]bool // by their letter
	keyspace bool      // in channels of keys
	keyevent bool      // in channels of events
}

const (
	notifyAll = "g$lshzxetd"          // what A stands for, in the order in which Redis shows it
	notifyAny = notifyAll + "n" + "m" // all classes
)

func (f *eventFilter) String() string {
	var b strings.Builder
	shown := func(letters string) {
		for _, c := range letters {
			if f.classes[c] {
				b.WriteRune(c)
			}
		}
	}
	if shown(notifyAll); b.Len() == len(notifyAll) {
		b.Reset()
		b.WriteByte('A')
	}
	shown("n")
	if f.keyspace {
		b.WriteByte('K')
	}
	if f.keyevent {
		b.WriteByte('E')
	}
	shown("m")
	return b.String()
}

func parseEventFilter(letters string) (f eventFilter, ok bool) {
	for _, c := range letters {
		switch {
		case c == 'A':
			for _, c := range notifyAll {
				f.classes[c] = true
			}
		case c == 'K':
			f.keyspace = true
		case c == 'E':
			f.keyevent = true
		case strings.ContainsRune(notifyAny, c):
			f.classes[c] = true
		default:
			return eventFilter{}, false
		}
	}
	return f, true
}

// Events returns notify-keyspace-events.
func (n *Notifier) Events() string { return n.setting.events.String() }

// SetEvents changes notify-keyspace-events, and reports whether the value is valid.
func (n *Notifier) SetEvents(letters string) bool {
	f, ok := parseEventFilter(letters)
	if ok {
		n.setting.events = f
		n.HookKeyspace()
	}
	return ok
}

// MarkConfigured records that the current value comes from the node's configuration or the cluster's parameters.
func (n *Notifier) MarkConfigured() {
	n.setting.configured, n.setting.unlogged = n.Events(), false
	if n.env.Primary() {
		n.Inherit()
	}
}

// Configured returns the value as of the last MarkConfigured.
func (n *Notifier) Configured() string { return n.setting.configured }

// MarkSetByClient records that the running command has set the current value.
func (n *Notifier) MarkSetByClient() {
	n.setting.unlogged = n.env.Primary()
	n.LogPending()
	n.env.WaitForAll()
}

// LogPending logs the value that a client has set, in the current unit, if the log has room.
func (n *Notifier) LogPending() {
	if !n.setting.unlogged || !n.env.MayLogState(0) {
		return
	}
	n.setting.unlogged = false
	ks, now := n.env.Keyspace(), keyspace.NotifyOverride{Value: n.Events(), Replaces: n.setting.configured}
	if was := ks.NotifyOverride(); was == nil && now.Value != now.Replaces || was != nil && *was != now {
		ks.SetNotifyOverride(now)
		n.env.LogState(command.EffectNotify, now.Value, now.Replaces)
	}
}

// Inherit takes over the value that a client has set on an earlier primary.
func (n *Notifier) Inherit() {
	n.setting.unlogged = false
	if o := n.env.Keyspace().NotifyOverride(); o != nil && o.Replaces == n.setting.configured {
		n.SetEvents(o.Value)
	}
}

// Save returns the setting, for Restore.
func (n *Notifier) Save() NotifySetting { return n.setting }

// Restore undoes the changes of a transaction that is rolled back.
func (n *Notifier) Restore(s NotifySetting) {
	n.setting = s
	n.HookKeyspace()
}

// HookKeyspace makes the keyspace report new keys, if that class is on. It must be called when the keyspace is replaced.
func (n *Notifier) HookKeyspace() {
	ks := n.env.Keyspace()
	ks.Added = nil
	if n.setting.events.classes[command.EventNew] {
		ks.Added = func(db int, key []byte) { n.Event(command.EventNew, "new", db, key) }
	}
}

// Event publishes an event, if its class is on.
func (n *Notifier) Event(class command.EventClass, event string, db int, key []byte) {
	f := &n.setting.events
	if !f.classes[class] || !n.to.interested() {
		return
	}
	where := "@" + strconv.Itoa(db) + "__:"
	if f.keyspace {
		n.publish(append([]byte("__keyspace"+where), key...), []byte(event))
	}
	if f.keyevent {
		n.publish([]byte("__keyevent"+where+event), key)
	}
}

func (n *Notifier) publish(channel, text []byte) {
	n.to.broadcast(message{kind: pubsub.Channel, channel: channel, text: text, notification: true})
}
