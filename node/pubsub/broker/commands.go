package broker

import (
	"strings"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/pubsub"
)

// Caller is the client whose command is running.
type Caller interface {
	Subscriber
	// InTransaction reports whether EXEC runs the command.
	InTransaction() bool
	// ForceReply sets whether the reply is sent regardless of CLIENT REPLY.
	ForceReply(bool)
	// MarkPublished records that the current unit has published a message.
	MarkPublished()
}

type handler func(b *Broker, c Caller, x *command.Ctx)

// Rows returns the pub/sub commands. bind returns the broker and the client of a running command.
func Rows(bind func(*command.Ctx) (*Broker, Caller)) []*command.Command {
	const listen = command.PubSub | command.Listening | command.NoScript | command.Loading | command.Stale | command.SkipBudget | command.ChangesPushes
	const ask = command.PubSub | command.Loading | command.Stale
	const tell = ask | command.Fast | command.MayReplicate
	all, patterns, one := &command.Channels{First: 1, Last: -1}, &command.Channels{First: 1, Last: -1, Patterns: true}, &command.Channels{First: 1, Last: 1}
	slots := []command.KeySpec{command.Keys(1, -1, 1, command.KeyNot)}
	row := func(name, summary, since string, arity int, flags command.Flags, channels *command.Channels, specs []command.KeySpec, h handler) *command.Command {
		run := func(x *command.Ctx) {
			b, c := bind(x)
			h(b, c, x)
		}
		return &command.Command{Name: name, Summary: summary, Group: "pubsub", Since: since, Arity: arity, Flags: flags, Channels: channels, KeySpecs: specs, Handler: run}
	}
	short := func(c *command.Command) *command.Command {
		c.Reply = command.ReplyShort
		return c
	}
	return []*command.Command{
		row("subscribe", "Listens to channels",
			"2.0.0", -2, listen|command.GrowsSession, all, nil, subscribe(pubsub.Channel)),
		row("unsubscribe", "Ends SUBSCRIBE",
			"2.0.0", -1, listen, nil, nil, unsubscribe(pubsub.Channel)),
		row("psubscribe", "Listens to the channels that match patterns",
			"2.0.0", -2, listen|command.GrowsSession, patterns, nil, subscribe(pubsub.Pattern)),
		row("punsubscribe", "Ends PSUBSCRIBE",
			"2.0.0", -1, listen, nil, nil, unsubscribe(pubsub.Pattern)),
		row("ssubscribe", "Listens to shard channels",
			"7.0.0", -2, listen|command.GrowsSession, all, slots, subscribe(pubsub.Shard)),
		row("sunsubscribe", "Ends SSUBSCRIBE",
			"7.0.0", -1, listen, nil, slots, unsubscribe(pubsub.Shard)),
		short(row("publish", "Sends a message to those who listen to a channel",
			"2.0.0", 3, tell, one, nil, publish(pubsub.Channel))),
		short(row("spublish", "Sends a message to those who listen to a shard channel",
			"7.0.0", 3, tell, one, []command.KeySpec{command.Key(1, command.KeyNot)}, publish(pubsub.Shard))),
		{
			Name: "pubsub", Summary: "Commands about channels and who listens to them",
			Group: "pubsub", Since: "2.8.0", Arity: -2,
			Sub: []*command.Command{
				row("channels", "Lists the channels that somebody listens to",
					"2.8.0", -2, ask, nil, nil, listNames(pubsub.Channel)),
				row("numsub", "Counts who listens to channels by their names",
					"2.8.0", -2, ask, nil, nil, countSubscribers(pubsub.Channel)),
				row("numpat", "Counts the patterns that somebody listens to",
					"2.8.0", 2, ask, nil, nil, countPatterns),
				row("shardchannels", "Lists the shard channels that somebody listens to",
					"7.0.0", -2, ask, nil, nil, listNames(pubsub.Shard)),
				row("shardnumsub", "Counts who listens to shard channels",
					"7.0.0", -2, ask, nil, nil, countSubscribers(pubsub.Shard)),
				row("help", "Explains the subcommands",
					"6.2.0", 2, command.Loading|command.Stale, nil, nil, help),
			},
		},
	}
}

func help(_ *Broker, _ Caller, x *command.Ctx) { x.Help(pubSubHelp...) }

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

// The first word of a confirmation, which is also the name of its command.
var (
	subscribeWords   = [...]string{pubsub.Channel: "subscribe", pubsub.Pattern: "psubscribe", pubsub.Shard: "ssubscribe"}
	unsubscribeWords = [...]string{pubsub.Channel: "unsubscribe", pubsub.Pattern: "punsubscribe", pubsub.Shard: "sunsubscribe"}
)

// confirm writes the confirmation for one name, which CLIENT REPLY does not suppress outside a transaction.
// Shard channels are counted separately.
func (s *Subscribers) confirm(c Caller, x *command.Ctx, word string, k pubsub.Kind, name func(*resp.Writer)) {
	c.ForceReply(!c.InTransaction())
	x.Out.Push(3)
	x.Out.BulkString(word)
	name(x.Out)
	if k == pubsub.Shard {
		x.Out.Int(int64(s.Count(c, pubsub.Shard)))
	} else {
		x.Out.Int(int64(s.countGlobal(c)))
	}
}

func subscribe(k pubsub.Kind) handler {
	return func(b *Broker, c Caller, x *command.Ctx) {
		s := &b.Subscribers
		if c.Conn() == nil || k == pubsub.Shard && c.InTransaction() {
			x.Out.Error("ERR " + strings.ToUpper(x.Cmd.Name) + " isn't allowed for a DENY BLOCKING client")
			return
		}
		for _, name := range x.Args[1:] {
			s.table.Subscribe(c, k, string(name))
			s.confirm(c, x, subscribeWords[k], k, func(w *resp.Writer) { w.Bulk(name) })
		}
		s.update(c)
	}
}

func unsubscribe(k pubsub.Kind) handler {
	return func(b *Broker, c Caller, x *command.Ctx) {
		s := &b.Subscribers
		defer s.update(c)
		t, names := &s.table, make([]string, 0, len(x.Args)-1)
		for _, name := range x.Args[1:] {
			names = append(names, string(name))
		}
		if len(names) == 0 {
			if names = t.Of(c, k); len(names) == 0 {
				s.confirm(c, x, unsubscribeWords[k], k, (*resp.Writer).Null)
			}
		}
		for _, name := range names {
			t.Unsubscribe(c, k, name)
			s.confirm(c, x, unsubscribeWords[k], k, func(w *resp.Writer) { w.BulkString(name) })
		}
	}
}

// Publishes reports whether cmd is PUBLISH or SPUBLISH.
func Publishes(cmd *command.Command) bool {
	const both = command.PubSub | command.MayReplicate
	return cmd.Flags&both == both
}

func publish(k pubsub.Kind) handler {
	return func(b *Broker, c Caller, x *command.Ctx) {
		c.MarkPublished()
		x.Out.Int(int64(b.publish(c, message{kind: k, channel: x.Args[1], text: x.Args[2]})))
	}
}

func listNames(k pubsub.Kind) handler {
	return func(b *Broker, _ Caller, x *command.Ctx) {
		pattern := []byte(nil) // all
		switch len(x.Args) {
		case 2:
		case 3:
			pattern = x.Args[2]
		default:
			x.Out.Error("ERR unknown subcommand or wrong number of arguments for '" + string(x.Args[1]) + "'. Try PUBSUB HELP.")
			return
		}
		x.Out.BulkStrings(b.Subscribers.table.Matching(k, pattern))
	}
}

func countPatterns(b *Broker, _ Caller, x *command.Ctx) {
	x.Out.Int(int64(b.Subscribers.table.Names(pubsub.Pattern)))
}

func countSubscribers(k pubsub.Kind) handler {
	return func(b *Broker, _ Caller, x *command.Ctx) {
		x.Out.Array(2 * (len(x.Args) - 2))
		for _, name := range x.Args[2:] {
			x.Out.Bulk(name)
			x.Out.Int(int64(b.Subscribers.table.Listeners(k, name)))
		}
	}
}
