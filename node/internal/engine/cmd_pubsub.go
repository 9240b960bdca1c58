package engine

import (
	"strings"

	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/pubsub"
	"github.com/redoubtdb/redoubt/node/resp"
)

func pubSubRows() []*command.Command {
	const listen = command.PubSub | command.Listening | Anywhere
	const ask = command.PubSub | command.Loading | command.Stale
	const tell = ask | command.Fast | command.MayReplicate
	all, patterns, one := &command.Channels{First: 1, Last: -1}, &command.Channels{First: 1, Last: -1, Patterns: true}, &command.Channels{First: 1, Last: 1}
	slots := []command.KeySpec{command.Keys(1, -1, 1, command.KeyNot)}
	row := func(name, since string, arity int, flags command.Flags, c *command.Channels, specs []command.KeySpec, h func(*command.Ctx)) *command.Command {
		return &command.Command{Name: name, Group: "pubsub", Since: since, Arity: arity, Flags: flags, Channels: c, KeySpecs: specs, Handler: h}
	}
	return []*command.Command{
		row("subscribe", "2.0.0", -2, listen, all, nil, subscribe(pubsub.Channel)),
		row("unsubscribe", "2.0.0", -1, listen, nil, nil, unsubscribe(pubsub.Channel)),
		row("psubscribe", "2.0.0", -2, listen, patterns, nil, subscribe(pubsub.Pattern)),
		row("punsubscribe", "2.0.0", -1, listen, nil, nil, unsubscribe(pubsub.Pattern)),
		row("ssubscribe", "7.0.0", -2, listen, all, slots, subscribe(pubsub.Shard)),
		row("sunsubscribe", "7.0.0", -1, listen, nil, slots, unsubscribe(pubsub.Shard)),
		row("publish", "2.0.0", 3, tell, one, nil, publish(pubsub.Channel)),
		row("spublish", "7.0.0", 3, tell, one, []command.KeySpec{command.Key(1, command.KeyNot)}, publish(pubsub.Shard)),
		{
			Name: "pubsub", Group: "pubsub", Since: "2.8.0", Arity: -2,
			Sub: []*command.Command{
				row("channels", "2.8.0", -2, ask, nil, nil, listNames(pubsub.Channel)),
				row("numsub", "2.8.0", -2, ask, nil, nil, countListeners(pubsub.Channel)),
				row("numpat", "2.8.0", 2, ask, nil, nil, func(x *command.Ctx) { x.Out.Int(int64(Of(x).listeners.Names(pubsub.Pattern))) }),
				row("shardchannels", "7.0.0", -2, ask, nil, nil, listNames(pubsub.Shard)),
				row("shardnumsub", "7.0.0", -2, ask, nil, nil, countListeners(pubsub.Shard)),
				row("help", "6.2.0", 2, command.Loading|command.Stale, nil, nil, func(x *command.Ctx) { x.Help(pubSubHelp...) }),
			},
		},
	}
}

var pubSubHelp = []string{
	"CHANNELS [<pattern>]",
	"    Return the currently active channels matching a <pattern> (default: '*').",
	"NUMPAT",
	"    Return number of subscriptions to patterns.",
	"NUMSUB [<channel> ...]",
	"    Return the number of subscribers for the specified channels, excluding",
	"    pattern subscriptions(default: no channels).",
	"SHARDCHANNELS [<pattern>]",
	"    Return the currently active shard level channels matching a <pattern> (default: '*').",
	"SHARDNUMSUB [<shardchannel> ...]",
	"    Return the number of subscribers for the specified shard level channel(s)",
}

// beginnings and ends are what a subscription's begin and end are told by.
var (
	beginnings = [...]string{pubsub.Channel: "subscribe", pubsub.Pattern: "psubscribe", pubsub.Shard: "ssubscribe"}
	ends       = [...]string{pubsub.Channel: "unsubscribe", pubsub.Pattern: "punsubscribe", pubsub.Shard: "sunsubscribe"}
)

// confirm tells a client of a subscription of its own: the one answer for each name, whatever CLIENT
// REPLY says. Shard channels are counted by themselves.
func confirm(x *command.Ctx, word string, k pubsub.Kind, name func(*resp.Writer)) {
	s := SessionOf(x)
	s.loud = !s.e.inExec
	x.Out.Push(3)
	x.Out.BulkString(word)
	name(x.Out)
	t := &s.e.listeners
	if k == pubsub.Shard {
		x.Out.Int(int64(t.Count(s, pubsub.Shard)))
	} else {
		x.Out.Int(int64(t.Count(s, pubsub.Channel) + t.Count(s, pubsub.Pattern)))
	}
}

func subscribe(k pubsub.Kind) func(*command.Ctx) {
	return func(x *command.Ctx) {
		s := SessionOf(x)
		if s.client == nil || k == pubsub.Shard && s.e.inExec {
			x.Out.Error("ERR " + strings.ToUpper(x.Cmd.Name) + " isn't allowed for a DENY BLOCKING client")
			return
		}
		for _, name := range x.Args[1:] {
			s.e.listeners.Subscribe(s, k, string(name))
			confirm(x, beginnings[k], k, func(w *resp.Writer) { w.Bulk(name) })
		}
		s.subscriptionsChanged()
	}
}

func unsubscribe(k pubsub.Kind) func(*command.Ctx) {
	return func(x *command.Ctx) {
		s := SessionOf(x)
		defer s.subscriptionsChanged()
		t, names := &s.e.listeners, make([]string, 0, len(x.Args)-1)
		for _, name := range x.Args[1:] {
			names = append(names, string(name))
		}
		if len(names) == 0 {
			if names = t.Of(s, k); len(names) == 0 {
				confirm(x, ends[k], k, (*resp.Writer).Null)
			}
		}
		for _, name := range names {
			t.Unsubscribe(s, k, name)
			confirm(x, ends[k], k, func(w *resp.Writer) { w.BulkString(name) })
		}
	}
}

// publishes reports whether cmd is PUBLISH or SPUBLISH.
func publishes(cmd *command.Command) bool {
	const both = command.PubSub | command.MayReplicate
	return cmd.Flags&both == both
}

func publish(k pubsub.Kind) func(*command.Ctx) {
	return func(x *command.Ctx) {
		Of(x).undo.published = true
		Of(x).relay(k, x.Args[1], x.Args[2])
		if k == pubsub.Channel {
			Of(x).feedMessage(SessionOf(x), x.Args[1], x.Args[2])
		}
		x.Out.Int(int64(Of(x).broadcast(keptMessage{kind: k, channel: x.Args[1], text: x.Args[2], published: true})))
	}
}

func listNames(k pubsub.Kind) func(*command.Ctx) {
	return func(x *command.Ctx) {
		pattern := []byte(nil) // all
		switch len(x.Args) {
		case 2:
		case 3:
			pattern = x.Args[2]
		default:
			x.Out.Error("ERR unknown subcommand or wrong number of arguments for '" + string(x.Args[1]) + "'. Try PUBSUB HELP.")
			return
		}
		x.Out.BulkStrings(Of(x).listeners.Matching(k, pattern))
	}
}

func countListeners(k pubsub.Kind) func(*command.Ctx) {
	return func(x *command.Ctx) {
		x.Out.Array(2 * (len(x.Args) - 2))
		for _, name := range x.Args[2:] {
			x.Out.Bulk(name)
			x.Out.Int(int64(Of(x).listeners.Listeners(k, name)))
		}
	}
}
