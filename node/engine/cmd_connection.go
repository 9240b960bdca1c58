package engine

import (
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/auth/users"
)

func connectionRows() []*command.Command {
	const conn = command.CatConnection
	const plain = command.Loading | command.Stale | command.Fast
	return []*command.Command{
		{Name: "ping", Summary: "Returns PONG, or its argument",
			Group: "connection", Since: "1.0.0", Arity: -1, Flags: command.Fast | command.Alive | command.Listening, Categories: conn,
			Tips:  []string{"request_policy:all_shards", "response_policy:all_succeeded"},
			Reply: command.ReplyElement, Handler: ping},
		{Name: "echo", Summary: "Returns its argument",
			Group: "connection", Since: "1.0.0", Arity: 2, Flags: plain, Categories: conn,
			Reply:   command.ReplyElement,
			Handler: func(x *command.Ctx) { x.Out.Bulk(x.Args[1]) }},
		{Name: "auth", Summary: "Logs the connection in",
			Group: "connection", Since: "1.0.0", Arity: -2, Flags: greeting, Categories: conn,
			Credentials: authCredentials, Handler: auth, Secret: command.SecretAfter(0)},
		{Name: "hello", Summary: "Chooses the protocol, logs in and names the connection",
			Group: "connection", Since: "6.0.0", Arity: -1, Flags: greeting, Categories: conn,
			Credentials: helloCredentials, Handler: hello, Secret: helloSecret},
		{Name: "quit", Summary: "Ends the connection",
			Group: "connection", Since: "1.0.0", Arity: -1, Flags: greeting | command.InMulti | command.Listening | command.SkipActivity, Categories: conn, Handler: quit},
		{Name: "reset", Summary: "Makes the connection as it was at its beginning",
			Group: "connection", Since: "6.2.0", Arity: 1, Flags: greeting | command.InMulti | command.Listening, Categories: conn, Handler: reset},
		{Name: "select", Summary: "Changes the database of the connection",
			Group: "connection", Since: "1.0.0", Arity: 2, Flags: plain | command.Expands | command.Propagated, Categories: conn,
			Reply: command.ReplyShort, Handler: selectDB},
		{Name: "readonly", Summary: "Allows reads on a replica for the connection",
			Group: "cluster", Since: "3.0.0", Arity: 1, Flags: plain, Categories: conn,
			Reply:   command.ReplyShort,
			Handler: func(x *command.Ctx) { SessionOf(x).readonly = true; x.Out.OK() }},
		{Name: "readwrite", Summary: "Takes READONLY back",
			Group: "cluster", Since: "3.0.0", Arity: 1, Flags: plain, Categories: conn,
			Reply:   command.ReplyShort,
			Handler: func(x *command.Ctx) { SessionOf(x).readonly = false; x.Out.OK() }},
	}
}

func ping(x *command.Ctx) {
	listens := SessionOf(x).onlyListens()
	switch {
	case len(x.Args) > 2:
		x.Out.Error("ERR wrong number of arguments for 'ping' command")
	case listens: // an answer that looks like a message
		x.Out.Array(2)
		x.Out.BulkString("pong")
		x.Out.Bulk(slices.Concat(x.Args[1:]...))
	case len(x.Args) == 2:
		x.Out.Bulk(x.Args[1])
	default:
		x.Out.SimpleString("PONG")
	}
}

const errNoPassword = "ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?"

func auth(x *command.Ctx) {
	s := SessionOf(x)
	switch {
	case len(x.Args) > 3:
		x.SyntaxError()
	case Of(x).Users.Unknown():
		x.Error(users.ErrUnknown)
	case len(x.Args) == 2 && Of(x).Users.NoPassword():
		x.Out.Error(errNoPassword)
	default:
		if name, password, _ := credentials(x.Cmd, x.Args); s.login(x, name, password) {
			x.Out.OK()
		}
	}
}

func hello(x *command.Ctx) {
	s := SessionOf(x)
	proto, next := s.proto, 1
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
	var name []byte
	for ; next < len(x.Args); next++ {
		more := len(x.Args) - 1 - next
		switch opt := x.Args[next]; {
		case command.EqualFold(opt, "AUTH") && more >= 2:
			next += 2
		case command.EqualFold(opt, "SETNAME") && more >= 1:
			name = x.Args[next+1]
			if !validClientName(name) {
				x.Out.Error(errClientName)
				return
			}
			next++
		default:
			x.Out.Error("ERR Syntax error in HELLO option '" + string(opt) + "'")
			return
		}
	}
	switch user, password, logsIn := credentials(x.Cmd, x.Args); {
	case !logsIn:
	case Of(x).Users.Unknown():
		x.Error(users.ErrUnknown)
		return
	case !s.login(x, user, password):
		return
	}
	if !s.authenticated && Of(x).Users.Unknown() {
		x.Error(users.ErrUnknown)
		return
	}
	if !s.authenticated {
		x.Out.Error("NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time")
		return
	}
	if name != nil {
		s.name = string(name)
	}
	s.proto = proto
	x.Out.Proto = proto
	s.introduce(x.Out)
}

// introduce answers HELLO.
func (s *Session) introduce(w *resp.Writer) {
	role := "replica"
	if s.e.role == Primary {
		role = "master"
	}
	fields := 7
	if s.e.zone != "" {
		fields++
	}
	w.Map(fields)
	w.BulkString("server")
	w.BulkString("redis")
	w.BulkString("version")
	w.BulkString(buildinfo.RedisVersion)
	w.BulkString("proto")
	w.Int(int64(s.proto))
	w.BulkString("id")
	w.Int(s.id)
	w.BulkString("mode")
	w.BulkString(s.peer.Mode())
	w.BulkString("role")
	w.BulkString(role)
	w.BulkString("modules")
	w.Array(0)
	if s.e.zone != "" { // as in Valkey, whose clients prefer replicas in their own zone
		w.BulkString("availability_zone")
		w.BulkString(s.e.zone)
	}
}

func quit(x *command.Ctx) {
	SessionOf(x).ending.setOver()
	x.Out.OK()
}

func reset(x *command.Ctx) {
	s := SessionOf(x)
	s.unwatch()
	s.endMonitor()
	s.e.Broker.Subscribers.UnsubscribeAll(s.subscriber())
	s.e.Tracker.Stop(s.tracking)
	library, version := s.libName, s.libVer // which stay what they are
	was := s.state
	s.state = s.e.newState()
	if was.relayLogin { // the client has no credentials with which it could log in again
		s.account, s.authenticated, s.loginUntil, s.relayLogin = was.account, true, was.loginUntil, true
	} else if s.authenticated {
		s.actAs(s.account)
	}
	s.libName, s.libVer, s.readonly = library, version, s.affinity == AnyReplica
	s.noEvict.Store(false)
	x.Out.Proto = s.proto
	x.Out.SimpleString("RESET")
}

func selectDB(x *command.Ctx) {
	n, ok := x.Int(1)
	if !ok {
		return
	}
	if n < 0 || n >= int64(x.KS.NumDBs()) {
		x.Error(command.ErrDBRange)
		return
	}
	SessionOf(x).db = int(n)
	x.Out.OK()
}
