package users

import (
	"crypto/rand"
	"encoding/hex"
	"time"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/data/command"
)

// Caller is the client that sends ACL. The session of a command's Ctx implements it.
type Caller interface {
	// Users returns the node's users.
	Users() *Registry
	// UserName is the user that the client is logged in as.
	UserName() string
	// UsersChanged disconnects the clients that a change has left without the rights they are using.
	UsersChanged(Removed)
}

func caller(x *command.Ctx) Caller { return x.Session.(Caller) }

// Rows is the command ACL.
func Rows() []*command.Command {
	const (
		anywhere = command.NoScript | command.Loading | command.Stale
		admin    = anywhere | command.Admin
	)
	row := func(name, summary, since string, arity int, flags command.Flags, h func(*command.Ctx), tips ...string) *command.Command {
		return &command.Command{Name: name, Summary: summary, Since: since, Arity: arity, Flags: flags, Handler: h, Tips: tips}
	}
	everywhere := []string{"request_policy:all_nodes", "response_policy:all_succeeded"}
	secret := func(after int, c *command.Command) *command.Command {
		c.Secret = command.SecretAfter(after)
		return c
	}
	// The audit log shows which user a command is about, and all of its rules but the passwords.
	aboutUser := func(c *command.Command) *command.Command {
		c.AuditSecret = func([][]byte) func(int) bool { return func(int) bool { return false } }
		return secret(1, c)
	}
	setUser := secret(1, row("setuser", "Makes a user, or changes one",
		"6.0.0", -3, admin, aclSetUser, everywhere...))
	setUser.AuditSecret = func(args [][]byte) func(int) bool {
		return func(i int) bool { return i > 2 && acl.MayHoldPassword(string(args[i])) }
	}
	return []*command.Command{{
		Name: "acl", Summary: "Commands about users and what they may do",
		Group: "server", Since: "6.0.0", Arity: -2,
		Sub: []*command.Command{
			row("cat", "Lists the categories, or the commands of one",
				"6.0.0", -2, anywhere, aclCat),
			aboutUser(row("deluser", "Removes users and ends their connections",
				"6.0.0", -3, admin, aclDelUser, everywhere...)),
			secret(3, row("dryrun", "Tells whether a user may run a command, without running it",
				"7.0.0", -4, admin, aclDryRun)), // it may be asked about a login
			row("genpass", "Makes up a password",
				"6.0.0", -2, anywhere|command.SecretReply, aclGenPass),
			aboutUser(row("getuser", "Describes a user",
				"6.0.0", 3, admin, aclGetUser)),
			row("list", "Lists all users as rules that make them",
				"6.0.0", 2, admin, aclList),
			row("load", "Reads the users anew from the ACL file",
				"6.0.0", 2, admin, aclLoad),
			row("log", "Lists what was denied of late, or forgets it",
				"6.0.0", -2, admin, aclLog),
			row("save", "Writes the users to the ACL file",
				"6.0.0", 2, admin, aclSave, everywhere...),
			setUser,
			row("users", "Lists the names of all users",
				"6.0.0", 2, admin, aclUsers),
			row("whoami", "Returns the name of the user that the connection is logged in as",
				"6.0.0", 2, anywhere, func(x *command.Ctx) { x.Out.BulkString(caller(x).UserName()) }),
			row("help", "Explains the subcommands",
				"6.0.0", 2, command.Loading|command.Stale, func(x *command.Ctx) { x.Help(aclHelp...) }),
		},
	}}
}

var aclHelp = []string{
	"CAT [<category>]",
	"    List all commands that belong to <category>, or all command categories",
	"    when no category is specified.",
	"DELUSER <username> [<username> ...]",
	"    Delete a list of users.",
	"DRYRUN <username> <command> [<arg> ...]",
	"    Returns whether the user can execute the given command without executing the command.",
	"GETUSER <username>",
	"    Get the user's details.",
	"GENPASS [<bits>]",
	"    Generate a secure 256-bit user password. The optional `bits` argument can",
	"    be used to specify a different size.",
	"LIST",
	"    Show users details in config file format.",
	"LOAD",
	"    Reload users from the ACL file.",
	"LOG [<count> | RESET]",
	"    Show the ACL log entries.",
	"SAVE",
	"    Save the current config to the ACL file.",
	"SETUSER <username> <attribute> [<attribute> ...]",
	"    Create or modify a user with the specified attributes.",
	"USERS",
	"    List all the registered usernames.",
	"WHOAMI",
	"    Return the current connection username.",
}

const errNoACLFile command.Error = "ERR This Redis instance is not configured to use an ACL file. You may want to specify users via the ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a Redis configuration file set) in order to store users in the Redis configuration."

func usersOf(x *command.Ctx) *Registry { return caller(x).Users() }

// mayChangeUsers answers an error when the users are not the node's own.
func mayChangeUsers(x *command.Ctx) bool {
	if usersOf(x).managed {
		x.Error(ErrManaged)
		return false
	}
	return true
}

// hasUsersFile answers an error when the users are not in a file.
func hasUsersFile(x *command.Ctx) bool {
	if !mayChangeUsers(x) {
		return false
	}
	if usersOf(x).file == "" {
		x.Error(errNoACLFile)
		return false
	}
	return true
}

func aclSetUser(x *command.Ctx) {
	us, name := usersOf(x), string(x.Args[2])
	if !mayChangeUsers(x) {
		return
	}
	if !acl.ValidName(name) {
		x.Out.Error("ERR Usernames can't contain spaces or null characters")
		return
	}
	u := us.Get(name)
	if u == nil {
		u = us.grammar.New(name)
	}
	rules := make([]string, 0, len(x.Args)-3)
	for _, r := range x.Args[3:] {
		rules = append(rules, string(r))
	}
	changed, err := us.grammar.Apply(u, rules...)
	if err != nil {
		x.Out.Error("ERR " + err.Error())
		return
	}
	us.put(changed)
	caller(x).UsersChanged(nil)
	x.Out.OK()
}

func aclDelUser(x *command.Ctx) {
	if !mayChangeUsers(x) {
		return
	}
	var names []string
	for _, name := range x.Args[2:] {
		if string(name) == acl.Default {
			x.Out.Error("ERR The 'default' user cannot be removed")
			return
		}
		names = append(names, string(name))
	}
	removed := usersOf(x).remove(names...)
	caller(x).UsersChanged(removed)
	x.Out.Int(int64(len(removed)))
}

func aclGetUser(x *command.Ctx) {
	u := usersOf(x).Get(string(x.Args[2]))
	if u == nil {
		x.Out.Null()
		return
	}
	w := x.Out
	w.Map(6)
	w.BulkString("flags")
	flags := u.Flags()
	w.Set(len(flags))
	for _, f := range flags {
		w.BulkString(f)
	}
	w.BulkString("passwords")
	x.Out.BulkStrings(u.Passwords())
	describe := func(d acl.Description) {
		for _, field := range [][2]string{{"commands", d.Commands}, {"keys", d.Keys}, {"channels", d.Channels}} {
			w.BulkString(field[0])
			w.BulkString(field[1])
		}
	}
	describe(u.Root())
	w.BulkString("selectors")
	selectors := u.Selectors()
	w.Array(len(selectors))
	for _, s := range selectors {
		w.Map(3)
		describe(s)
	}
}

func aclList(x *command.Ctx) {
	us := usersOf(x)
	names := us.names()
	for i, name := range names {
		names[i] = "user " + name + " " + us.Get(name).Describe()
	}
	x.Out.BulkStrings(names)
}

func aclUsers(x *command.Ctx) { x.Out.BulkStrings(usersOf(x).names()) }

func aclLoad(x *command.Ctx) {
	us := usersOf(x)
	if !hasUsersFile(x) {
		return
	}
	all, err := us.readFile()
	if err != nil {
		x.Out.Error("ERR " + err.Error())
		return
	}
	caller(x).UsersChanged(us.Replace(all))
	x.Out.OK()
}

func aclSave(x *command.Ctx) {
	us := usersOf(x)
	if !hasUsersFile(x) {
		return
	}
	if err := us.save(); err != nil {
		us.logger.Warn("ACL SAVE", "err", err)
		x.Out.Error("ERR There was an error trying to save the ACLs. Please check the server logs for more information")
		return
	}
	x.Out.OK()
}

func aclCat(x *command.Ctx) {
	switch len(x.Args) {
	case 2:
		x.Out.BulkStrings(command.CatNames())
		return
	case 3:
	default:
		unknownACL(x)
		return
	}
	cat, ok := command.CatByName(x.Args[2])
	if !ok {
		x.Out.Error("ERR Unknown category '" + string(x.Args[2][:min(len(x.Args[2]), 128)]) + "'")
		return
	}
	var names []string
	for _, c := range usersOf(x).grammar.Table.All() {
		for _, c := range append([]*command.Command{c}, c.Sub...) {
			if c.Categories&cat != 0 {
				names = append(names, c.FullName())
			}
		}
	}
	x.Out.BulkStrings(names)
}

// unknownACL answers what Redis answers to a subcommand with too many arguments.
func unknownACL(x *command.Ctx) {
	x.Out.Error("ERR unknown subcommand or wrong number of arguments for '" + string(x.Args[1]) + "'. Try ACL HELP.")
}

// maxPassBits is the longest password that ACL GENPASS makes.
const maxPassBits = 4096

func aclGenPass(x *command.Ctx) {
	bits := int64(256)
	switch len(x.Args) {
	case 2:
	case 3:
		var ok bool
		if bits, ok = x.Int(2); !ok {
			return
		}
	default:
		unknownACL(x)
		return
	}
	if bits <= 0 || bits > maxPassBits {
		x.Out.Error("ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096")
		return
	}
	digits := (bits + 3) / 4
	random := make([]byte, (digits+1)/2)
	rand.Read(random)
	x.Out.BulkString(hex.EncodeToString(random)[:digits])
}

func aclLog(x *command.Ctx) {
	log, count := &usersOf(x).Log, int64(10)
	switch {
	case len(x.Args) > 3:
		unknownACL(x)
		return
	case len(x.Args) == 3 && command.EqualFold(x.Args[2], "RESET"):
		log.Reset()
		x.Out.OK()
		return
	case len(x.Args) == 3:
		var ok bool
		if count, ok = x.Int(2); !ok {
			return
		}
	}
	entries, w := log.Newest(count), x.Out
	now := time.Now().UnixMilli()
	w.Array(len(entries))
	for _, e := range entries {
		w.Map(10)
		text := func(name, value string) { w.BulkString(name); w.BulkString(value) }
		number := func(name string, value int64) { w.BulkString(name); w.Int(value) }
		number("count", e.Count)
		text("reason", e.Reason.String())
		text("context", e.Context.String())
		text("object", e.Object)
		text("username", e.User)
		w.BulkString("age-seconds")
		w.Double(float64(now-e.Updated) / 1000)
		text("client-info", e.Client)
		number("entry-id", e.ID)
		number("timestamp-created", e.Created)
		number("timestamp-last-updated", e.Updated)
	}
}

func aclDryRun(x *command.Ctx) {
	us, name := usersOf(x), string(x.Args[2])
	u := us.Get(name)
	if u == nil {
		x.Out.Error("ERR User '" + name + "' not found")
		return
	}
	args := x.Args[3:]
	cmd, err := x.Offered(us.grammar.Table).Lookup(args)
	switch {
	case cmd == nil:
		x.Out.Error("ERR Command '" + string(args[0]) + "' not found")
		return
	case err != nil:
		x.Out.Error(err.Error())
		return
	}
	if v := u.Check(us.Request(cmd, args)); v.Reason != acl.Allowed {
		x.Out.BulkString(Denial(v, u, cmd, args))
		return
	}
	x.Out.OK()
}
