package engine

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/pubsub"
)

func clientRows() []*command.Command {
	// Only the reply of CLIENT LIST can be large.
	const plain, admin = Anywhere | command.SkipBudget, AdminAnywhere | command.SkipBudget
	row := func(name, summary, since string, arity int, flags command.Flags, h func(*command.Ctx), tips ...string) *command.Command {
		return &command.Command{Name: name, Summary: summary, Since: since, Arity: arity, Flags: flags, Categories: command.CatConnection, Tips: tips, Handler: h}
	}
	return []*command.Command{{
		Name: "client", Summary: "Commands about connections",
		Group: "connection", Since: "2.4.0", Arity: -2,
		Sub: []*command.Command{
			row("id", "Returns the number of the connection",
				"5.0.0", 2, plain, func(x *command.Ctx) { x.Out.Int(SessionOf(x).id) }),
			row("getname", "Returns the name of the connection",
				"2.6.9", 2, plain, clientGetName),
			row("setname", "Names the connection",
				"2.6.9", 3, plain, clientSetName, "request_policy:all_nodes", "response_policy:all_succeeded"),
			row("setinfo", "Names the client library and its version",
				"7.2.0", 4, plain, clientSetInfo, "request_policy:all_nodes", "response_policy:all_succeeded"),
			row("capa", "Declares a capability of the client",
				"8.0.0", -3, plain|command.AllowBusy, clientCapa),
			row("getredir", "Returns where invalidations of tracked keys go",
				"6.0.0", 2, plain, func(x *command.Ctx) { x.Out.Int(SessionOf(x).tracking.Redirect()) }),
			row("tracking", "Tells the connection when keys that it has read change",
				"6.0.0", -3, plain|command.ChangesPushes, clientTracking),
			row("caching", "Says whether the next command's keys are tracked",
				"6.0.0", 3, plain, clientCaching),
			row("trackinginfo", "Tells what the connection tracks",
				"6.2.0", 2, plain, clientTrackingInfo),
			row("info", "Describes the connection",
				"6.2.0", 2, plain, clientInfo, "nondeterministic_output"),
			row("list", "Describes all connections",
				"2.4.0", -2, AdminAnywhere|command.Polled|command.Repeatable, clientList, "nondeterministic_output"),
			row("kill", "Ends connections",
				"2.4.0", -3, admin, clientKill),
			row("no-evict", "Exempts the connection from eviction of clients",
				"7.0.0", 3, admin|command.Polled|command.Repeatable, clientNoEvict),
			row("no-touch", "Accepted: commands leave no trace of when a key was used",
				"7.2.0", 3, plain, clientNoTouch),
			row("fresh", "Has the connection's reads on a replica wait until they cannot be stale",
				"7.2.0", 3, plain|command.NoMulti, clientFresh),
			row("reply", "Turns the connection's replies off and on",
				"3.2.0", 3, plain, clientReply),
			row("unblock", "Ends the wait of a blocked connection",
				"5.0.0", -3, admin, clientUnblock),
			row("pause", "Holds back commands of all connections for a time",
				"2.9.50", -3, admin, clientPause),
			row("unpause", "Ends CLIENT PAUSE",
				"6.2.0", 2, admin, clientUnpause),
			row("help", "Explains the subcommands",
				"5.0.0", 2, command.Loading|command.Stale|command.SkipBudget, func(x *command.Ctx) { x.Help(clientHelp...) }),
		},
	}}
}

var clientHelp = []string{
	"CACHING (YES|NO)",
	"    Enable/disable tracking of the keys for next command in OPTIN/OPTOUT modes.",
	"CAPA <capability> [<capability> ...]",
	"    Declare client capabilities. With REDIRECT, a replica answers -REDIRECT instead of -READONLY.",
	"FRESH (ON|OFF)",
	"    Have reads on a replica wait until it has every acknowledged write. ON implies READONLY.",
	"GETREDIR",
	"    Return the client ID we are redirecting to when tracking is enabled.",
	"GETNAME",
	"    Return the name of the current connection.",
	"ID",
	"    Return the ID of the current connection.",
	"INFO",
	"    Return information about the current client connection.",
	"KILL <ip:port>",
	"    Kill connection made from <ip:port>.",
	"KILL <option> <value> [<option> <value> [...]]",
	"    Kill connections. Options are: ID, ADDR, LADDR, IP, TYPE, USER, NAME, LIB-NAME,",
	"    LIB-VER, DB, FLAGS and CAPA, each also with the prefix NOT-; MAXAGE, IDLE and",
	"    SKIPME (YES|NO, default: yes).",
	"LIST [<option> <value> [...]]",
	"    Return information about client connections. Options are those of KILL;",
	"    SKIPME defaults to no.",
	"NO-EVICT (ON|OFF)",
	"    Protect current client connection from eviction.",
	"NO-TOUCH (ON|OFF)",
	"    Will not touch LRU/LFU stats when this mode is on.",
	"PAUSE <timeout> [WRITE|ALL]",
	"    Suspend all, or just write, clients for <timeout> milliseconds.",
	"REPLY (ON|OFF|SKIP)",
	"    Control the replies sent to the current connection.",
	"SETINFO <LIB-NAME|LIB-VER> <value>",
	"    Set client meta attr.",
	"SETNAME <name>",
	"    Assign the name <name> to the current connection.",
	"TRACKING (ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> [...]]",
	"         [OPTIN] [OPTOUT] [NOLOOP]",
	"    Control server assisted client side caching.",
	"TRACKINGINFO",
	"    Report tracking status for the current connection.",
	"UNBLOCK <clientid> [TIMEOUT|ERROR]",
	"    Unblock the specified blocked client.",
	"UNPAUSE",
	"    Stop the current client pause, resuming traffic.",
}

const errClientName = "ERR Client names cannot contain spaces, newlines or special characters."

// validClientName: printable ASCII without space, as Redis demands.
func validClientName(name []byte) bool {
	for _, b := range name {
		if b < '!' || b > '~' {
			return false
		}
	}
	return true
}

func clientGetName(x *command.Ctx) {
	if name := SessionOf(x).name; name != "" {
		x.Out.BulkString(name)
		return
	}
	x.Out.Null()
}

func clientSetName(x *command.Ctx) {
	if !validClientName(x.Args[2]) {
		x.Out.Error(errClientName)
		return
	}
	SessionOf(x).name = string(x.Args[2])
	x.Out.OK()
}

func clientSetInfo(x *command.Ctx) {
	s, option, value := SessionOf(x), x.Args[2], x.Args[3]
	var at *string
	switch {
	case command.EqualFold(option, "LIB-NAME"):
		at = &s.libName
	case command.EqualFold(option, "LIB-VER"):
		at = &s.libVer
	default:
		x.Out.Error("ERR Unrecognized option '" + string(option) + "'")
		return
	}
	if !validClientName(value) {
		x.Out.Error("ERR " + strings.ToLower(string(option)) + " cannot contain spaces, newlines or special characters.")
		return
	}
	*at = string(value)
	x.Out.OK()
}

func clientInfo(x *command.Ctx) {
	x.Out.Verbatim("txt", SessionOf(x).describe(time.Now(), x.Args)+"\n")
}

func clientList(x *command.Ctx) {
	f, err := parseClientFilter(Of(x), x.Args[2:], false)
	if err != nil {
		x.Out.Error(err.Error())
		return
	}
	var b strings.Builder
	now := time.Now()
	for _, s := range Of(x).connected() {
		if f.matches(s, SessionOf(x)) {
			running := [][]byte(nil)
			if s == SessionOf(x) {
				running = x.Args
			}
			b.WriteString(s.describe(now, running) + "\n")
		}
		if limit := x.Out.Limit; limit > 0 && b.Len() > limit {
			x.Out.Over = true // names can be of any length
			return
		}
	}
	x.Out.Verbatim("txt", b.String())
}

// connected are the clients by id, without those that have gone and only have to be
// cleaned up after.
func (e *Engine) connected() []*Session {
	var all []*Session
	for s := range e.clients {
		if !s.gone() {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b *Session) int { return cmp.Compare(a.id, b.id) })
	return all
}

// flags are the client's letters in CLIENT LIST.
func (s *Session) flags() string {
	flags := ""
	if s.monitors {
		flags += "O"
	}
	if s.subscribed.Load() {
		flags += "P"
	}
	flags += s.tracking.Flags()
	if s.tx != nil {
		flags += "x"
	}
	if _, postponed := s.e.pause.postponed[s]; postponed || s.blocked != nil {
		flags += "b"
	}
	if s.watchBroken {
		flags += "d"
	}
	if s.readonly {
		flags += "r"
	}
	if s.ending.isOver() {
		flags += "c"
	}
	if s.noEvict.Load() {
		flags += "e"
	}
	if s.noTouch {
		flags += "T"
	}
	if s.fresh == freshOn {
		flags += "F"
	}
	return cmp.Or(flags, "N")
}

// describe is the client's line in CLIENT LIST. running are the arguments of the
// command that it runs at the moment; those that run none have no replies in the making
// either.
func (s *Session) describe(now time.Time, running [][]byte) string {
	queued, queuedBytes := -1, int64(0)
	if s.tx != nil {
		queued, queuedBytes = len(s.tx.commands), s.tx.memory
	}
	b := Buffers{Total: s.Memory()}
	if s.client != nil {
		b = s.client.Buffers()
	}
	args := 0
	for _, a := range running {
		args += len(a)
	}
	if running == nil || s.blocked != nil { // in the second case somebody else runs it, on behalf of s
		b.Making = 0
	}
	clock := now.Sub(s.e.stats.Started)
	cmd := "NULL"
	if s.lastCommand != nil {
		cmd = s.lastCommand.FullName()
	}
	return string(make(clientLine, 0, 512).
		number("id=", s.id).text(" addr=", s.peer.Addr).text(" laddr=", s.peer.Local).text(" fd=-1 name=", s.name).
		number(" age=", int64((clock-s.created).Seconds())).number(" idle=", int64((clock-s.lastActive).Seconds())).
		text(" flags=", s.flags()).count(" db=", s.db).
		count(" sub=", s.subscriptions(pubsub.Channel)).count(" psub=", s.subscriptions(pubsub.Pattern)).count(" ssub=", s.subscriptions(pubsub.Shard)).
		count(" multi=", queued).count(" watch=", len(s.watching)).
		number(" qbuf=", b.Received).number(" qbuf-free=", b.Free).count(" argv-mem=", args).number(" multi-mem=", queuedBytes).
		number(" rbs=", b.Making).number(" rbp=", b.Making).count(" obl=0 oll=", b.Replies).number(" omem=", b.Held).number(" tot-mem=", b.Total).
		text(" events=r cmd=", cmd).text(" user=", s.user().Name()).number(" redir=", s.tracking.Redirect()).count(" resp=", s.proto).
		text(" lib-name=", s.libName).text(" lib-ver=", s.libVer))
}

// clientLine builds a line of CLIENT LIST, which holds the lock for all clients and so avoids fmt.
type clientLine []byte

func (l clientLine) text(label, value string) clientLine {
	return append(append(l, label...), value...)
}
func (l clientLine) number(label string, n int64) clientLine {
	return strconv.AppendInt(append(l, label...), n, 10)
}
func (l clientLine) count(label string, n int) clientLine { return l.number(label, int64(n)) }

func clientNoEvict(x *command.Ctx) {
	switch {
	case command.EqualFold(x.Args[2], "ON"):
		SessionOf(x).noEvict.Store(true)
	case command.EqualFold(x.Args[2], "OFF"):
		SessionOf(x).noEvict.Store(false)
	default:
		x.SyntaxError()
		return
	}
	x.Out.OK()
}

func clientNoTouch(x *command.Ctx) {
	switch {
	case command.EqualFold(x.Args[2], "ON"):
		SessionOf(x).noTouch = true
	case command.EqualFold(x.Args[2], "OFF"):
		SessionOf(x).noTouch = false
	default:
		x.SyntaxError()
		return
	}
	x.Out.OK()
}

func clientReply(x *command.Ctx) {
	s := SessionOf(x)
	switch {
	case command.EqualFold(x.Args[2], "ON"):
		s.reply = replyOn
		x.Out.OK()
	case command.EqualFold(x.Args[2], "OFF"):
		s.reply = replyOff
	case command.EqualFold(x.Args[2], "SKIP"):
		if s.reply != replyOff {
			s.reply = replySkipNext
		}
	default:
		x.SyntaxError()
	}
}

func clientUnblock(x *command.Ctx) {
	how := byTimeout
	switch {
	case len(x.Args) == 3 || len(x.Args) == 4 && command.EqualFold(x.Args[3], "TIMEOUT"):
	case len(x.Args) == 4 && command.EqualFold(x.Args[3], "ERROR"):
		how = byClient
	case len(x.Args) == 4:
		x.Out.Error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
		return
	default:
		x.Out.Error("ERR unknown subcommand or wrong number of arguments for '" + string(x.Args[1]) + "'. Try CLIENT HELP.")
		return
	}
	id, ok := x.Int(2)
	if !ok {
		return
	}
	e, unblocked := Of(x), int64(0)
	for w := range e.waits.waiting {
		if w.client.s.id == id && e.tryEnd(w.client, how) {
			unblocked = 1
			break
		}
	}
	x.Out.Int(unblocked)
}

func clientKill(x *command.Ctx) {
	me := SessionOf(x)
	if len(x.Args) == 3 { // the form of old: CLIENT KILL ip:port
		addr := string(x.Args[2])
		from := func(s *Session) bool { return s.peer.Addr == addr }
		if me.kill(&clientFilter{conditions: map[string]condition{"ADDR": from}}) == 0 {
			x.Out.Error("ERR No such client")
			return
		}
		x.Out.OK()
		return
	}
	f, err := parseClientFilter(Of(x), x.Args[2:], true)
	if err != nil {
		x.Out.Error(err.Error())
		return
	}
	x.Out.Int(int64(me.kill(f)))
}

// kill ends the clients that match and returns their number. The one that asks
// ends after its reply.
func (s *Session) kill(f *clientFilter) int {
	n := 0
	for other := range s.e.clients {
		switch {
		case !f.matches(other, s):
			continue
		case other == s:
			s.ending.setOver()
		case !other.end(errKilled):
			continue // it is on its way out, and for others it is gone
		}
		n++
	}
	return n
}
