package engine

import (
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/redoubtdb/redoubt/node/acl"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/logins"
)

const (
	ErrManagedUsers command.Error = "ERR the users of this cluster are managed: they are in etcd, the same for all of its nodes, and are changed there"
	ErrUsersUnknown command.Error = "LOADING the users of this cluster have not been read from etcd yet"
)

// errUserRemoved: the user that the client was logged in as is gone.
var errUserRemoved = errors.New("node: the connection's user was removed")

// errChannelTaken: the client listens to a channel that its user may not use any more.
var errChannelTaken = errors.New("node: the connection's user may not use its channels any more")

// Users are who may use the node. They are the node's own, as in Redis (an ACL file may
// keep them), or managed: those of the cluster, kept in etcd. The engine's lock guards
// them.
type Users struct {
	grammar  acl.Grammar
	all      map[string]*account
	def      *account // the default user, which always exists
	log      acl.Log
	failures logins.Failures
	request  acl.Request // the one being checked
	logger   *slog.Logger

	requirePass string // rule that sets the password of requirepass; "": there is none
	file        string // aclfile
	managed     bool
	unknown     bool // they are managed and have not been read yet
}

// account is what clients are logged in as: the user of a name, as it is now.
type account struct {
	now atomic.Pointer[acl.User]
}

func newUsers(t *command.Table, log *slog.Logger) *Users {
	u := &Users{grammar: acl.Grammar{Table: t}, all: map[string]*account{}, logger: log}
	u.log.SetMax(128)
	u.put(u.grammar.NewDefault())
	u.def = u.all[acl.Default]
	return u
}

// UsersConfig is what a node's configuration says of users.
type UsersConfig struct {
	RequirePass string // password of the default user
	File        string // the users are kept in this file
	Managed     bool   // they are kept elsewhere, see ReplaceUsers
	AllChannels bool   // new users may use every channel
}

// Configure takes what a node's configuration says.
func (u *Users) Configure(c UsersConfig) error {
	u.grammar.AllChannels = c.AllChannels
	if c.RequirePass != "" {
		u.SetPassword(c.RequirePass)
	}
	if u.managed = c.Managed; u.managed {
		u.unknown = true
		u.put(u.grammar.New(acl.Default))
	}
	if u.file = c.File; u.file != "" {
		return u.load()
	}
	return nil
}

// get is the user of a name; nil when there is none.
func (u *Users) get(name string) *acl.User {
	if a := u.all[name]; a != nil {
		return a.now.Load()
	}
	return nil
}

// put makes user what its name stands for, also for those who are logged in.
func (u *Users) put(user *acl.User) {
	a := u.all[user.Name()]
	if a == nil {
		a = &account{}
		u.all[user.Name()] = a
	}
	a.now.Store(user)
}

// removeUser forgets a user and ends the clients that are logged in as it.
func (e *Engine) removeUser(name string, asking *Session) bool {
	u := e.Users
	a := u.all[name]
	if a == nil || a == u.def {
		return false
	}
	delete(u.all, name)
	for s := range e.clients {
		switch {
		case s.account != a:
		case s == asking:
			// It is answered first, and may do nothing more.
			s.account, s.authenticated = u.def, false
			s.over.Store(true)
		default:
			s.end(errUserRemoved)
		}
	}
	return true
}

// ReplaceUsers makes all the only users, but for the default user, which is what a server
// begins with unless all has one. Clients go on as the user of the same name, or
// end. The lock is held.
func (e *Engine) ReplaceUsers(all map[string]*acl.User) { e.replaceUsers(all, nil) }

func (e *Engine) replaceUsers(all map[string]*acl.User, asking *Session) {
	u := e.Users
	u.unknown = false
	for _, name := range u.names() {
		if all[name] == nil {
			e.removeUser(name, asking)
		}
	}
	for _, user := range all {
		u.put(user)
	}
	if all[acl.Default] == nil {
		u.put(u.initialDefault())
	}
	e.cutStrayListeners(asking)
}

// initialDefault is the default user when nobody has said anything of it.
func (u *Users) initialDefault() *acl.User {
	switch {
	case u.managed:
		return u.grammar.New(acl.Default)
	case u.requirePass != "":
		user, err := u.grammar.Apply(u.grammar.NewDefault(), "resetpass", u.requirePass)
		if err == nil {
			return user
		}
	}
	return u.grammar.NewDefault()
}

// names are the names of all users in order.
func (u *Users) names() []string { return slices.Sorted(maps.Keys(u.all)) }

// SetPassword is CONFIG SET requirepass: it changes the passwords of the default user
// to this one, or to none at all.
func (u *Users) SetPassword(p string) {
	rules := []string{"nopass"}
	u.requirePass = ""
	if p != "" {
		rules = []string{"resetpass", ">" + p}
	}
	user, err := u.grammar.Apply(u.def.now.Load(), rules...)
	if err != nil {
		panic("engine: requirepass: " + err.Error()) // such rules are always good
	}
	if p != "" {
		u.requirePass = "#" + user.Passwords()[0]
	}
	u.put(user)
}

// Open tells whether clients may do without AUTH. The lock is not needed.
func (u *Users) Open() bool {
	d := u.def.now.Load()
	return d.NoPass() && d.Enabled()
}

// NoPassword tells whether the default user needs none. The lock is not needed.
func (u *Users) NoPassword() bool { return u.def.now.Load().NoPass() }

// HasPassword tells whether the default user has one. The lock is held for this and all below.
func (u *Users) HasPassword() bool { return u.def.now.Load().HasPasswords() }

// Managed tells whether the users are kept elsewhere.
func (u *Users) Managed() bool { return u.managed }

// File is the ACL file; "": there is none.
func (u *Users) File() string { return u.file }

// LogMax is how many denials are kept.
func (u *Users) LogMax() int64 { return u.log.Max() }

// SetLogMax changes that.
func (u *Users) SetLogMax(n int64) { u.log.SetMax(n) }

// AllChannels tells whether new users may use every channel.
func (u *Users) AllChannels() bool { return u.grammar.AllChannels }

// SetAllChannels changes that.
func (u *Users) SetAllChannels(all bool) { u.grammar.AllChannels = all }

// Password remembers the default user's, to put it back with the function that it returns.
func (u *Users) Password() (restore func()) {
	user, rule := u.def.now.Load(), u.requirePass
	return func() {
		u.put(user)
		u.requirePass = rule
	}
}
