// Package users keeps who may use a node, and implements the ACL command. Users are the node's
// own, as in Redis, where an ACL file may keep them; or managed: those of the cluster, kept in etcd.
//
// The package knows no sessions. The engine's lock guards a Registry, except where a method says otherwise.
package users

import (
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/auth/logins"
	"github.com/redoubtdb/redoubt/node/auth/tokens"
)

// Errors of a node whose users are managed.
const (
	ErrManaged command.Error = "ERR the users of this cluster are managed in etcd for all of its nodes; change them through the control plane"
	ErrUnknown command.Error = "LOADING the users of this cluster have not been read from etcd yet"
)

// Registry holds a node's users.
type Registry struct {
	Log      acl.Log         // ACL LOG
	Failures logins.Failures // of logins
	// Excused are the failed logins that were no guesses. They slow nothing, and are counted only to thin out their audit events.
	Excused logins.Failures
	// Tokens needs no lock. Its users must change together with the registry's.
	Tokens *tokens.Verifier

	grammar acl.Grammar
	all     map[string]*Account
	def     *Account    // the default user, which always exists
	alias   string      // the user that a login as default means, or ""
	request acl.Request // the one being checked
	logger  *slog.Logger

	requirePass string // rule that sets the password of requirepass; "": there is none
	file        string // aclfile
	managed     bool
	unknown     bool // they are managed and have not been read yet
}

// Account is what clients are logged in as: a name, whose rules may change.
type Account struct {
	now atomic.Pointer[acl.User]
}

// User returns the account's present rules. The lock is not needed.
func (a *Account) User() *acl.User { return a.now.Load() }

// New returns a registry that has only the default user, for the commands of a table.
func New(t *command.Table, log *slog.Logger) *Registry {
	u := &Registry{grammar: acl.Grammar{Table: t}, all: map[string]*Account{}, logger: log, Tokens: tokens.NewVerifier()}
	u.Log.SetMax(128)
	u.put(u.grammar.NewDefault())
	u.def = u.all[acl.Default]
	return u
}

// Config is what a node's configuration says of users.
type Config struct {
	RequirePass string // password of the default user
	File        string // the users are kept in this file
	Managed     bool   // they are kept elsewhere, see Replace
	AllChannels bool   // new users may use every channel
}

// Configure takes what a node's configuration says.
func (u *Registry) Configure(c Config) error {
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

// Get is the user of a name; nil when there is none.
func (u *Registry) Get(name string) *acl.User {
	if a := u.all[name]; a != nil {
		return a.now.Load()
	}
	return nil
}

// SetAlias makes a login as the default user mean another user. "" ends that. Open connections keep their user.
func (u *Registry) SetAlias(name string) { u.alias = name }

// Resolve returns the name of the user that a login means. An alias never leads to a user that needs no password.
func (u *Registry) Resolve(name []byte) []byte {
	if user := u.Get(u.alias); u.alias != "" && string(name) == acl.Default && user != nil && !user.NoPass() {
		return []byte(u.alias)
	}
	return name
}

// put makes user what its name stands for, also for those who are logged in.
func (u *Registry) put(user *acl.User) {
	a := u.all[user.Name()]
	if a == nil {
		a = &Account{}
		u.all[user.Name()] = a
	}
	a.now.Store(user)
}

// Account returns the account of a name, or nil.
func (u *Registry) Account(name string) *Account { return u.all[name] }

// Default returns the default user's account. The lock is not needed.
func (u *Registry) Default() *Account { return u.def }

// Unlisted returns an account that is not in the registry: nobody can log in as it or change it.
func (u *Registry) Unlisted(name, rules string) (*Account, error) {
	user, err := u.grammar.ParseRules(name, rules)
	if err != nil {
		return nil, err
	}
	a := &Account{}
	a.now.Store(user)
	return a, nil
}

// Unknown reports whether the users are managed and have not been read yet.
func (u *Registry) Unknown() bool { return u.unknown }

// Request returns a command as a request to check. It is valid until the next call.
func (u *Registry) Request(cmd *command.Command, args [][]byte) *acl.Request {
	u.request.Set(cmd, args)
	return &u.request
}

// Removed are the accounts that a change has removed. Their clients must be disconnected.
type Removed map[*Account]bool

// remove forgets users, except the default user.
func (u *Registry) remove(names ...string) Removed {
	removed := Removed{}
	for _, name := range names {
		if a := u.all[name]; a != nil && a != u.def {
			delete(u.all, name)
			removed[a] = true
		}
	}
	return removed
}

// Replace makes all the only users. If it has no default user, that one is reset to its initial rules.
func (u *Registry) Replace(all map[string]*acl.User) Removed {
	u.unknown = false
	removed := u.remove(slices.DeleteFunc(u.names(), func(name string) bool { return all[name] != nil })...)
	for _, user := range all {
		u.put(user)
	}
	if all[acl.Default] == nil {
		u.put(u.initialDefault())
	}
	return removed
}

// initialDefault is the default user when nobody has said anything of it.
func (u *Registry) initialDefault() *acl.User {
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
func (u *Registry) names() []string { return slices.Sorted(maps.Keys(u.all)) }

// SetPassword is CONFIG SET requirepass: it changes the passwords of the default user
// to this one, or to none at all.
func (u *Registry) SetPassword(p string) {
	rules := []string{"nopass"}
	u.requirePass = ""
	if p != "" {
		rules = []string{"resetpass", ">" + p}
	}
	user, err := u.grammar.Apply(u.def.now.Load(), rules...)
	if err != nil {
		panic("users: requirepass: " + err.Error()) // such rules are always good
	}
	if p != "" {
		u.requirePass = "#" + user.Passwords()[0]
	}
	u.put(user)
}

// Open tells whether clients may do without AUTH. The lock is not needed.
func (u *Registry) Open() bool {
	d := u.def.now.Load()
	return d.NoPass() && d.Enabled()
}

// NoPassword tells whether the default user needs none. The lock is not needed.
func (u *Registry) NoPassword() bool { return u.def.now.Load().NoPass() }

// HasPassword tells whether the default user has one. The lock is held for this and all below.
func (u *Registry) HasPassword() bool { return u.def.now.Load().HasPasswords() }

// Managed tells whether the users are kept elsewhere.
func (u *Registry) Managed() bool { return u.managed }

// File is the ACL file; "": there is none.
func (u *Registry) File() string { return u.file }

// LogMax is how many denials are kept.
func (u *Registry) LogMax() int64 { return u.Log.Max() }

// SetLogMax changes that.
func (u *Registry) SetLogMax(n int64) { u.Log.SetMax(n) }

// AllChannels tells whether new users may use every channel.
func (u *Registry) AllChannels() bool { return u.grammar.AllChannels }

// SetAllChannels changes that.
func (u *Registry) SetAllChannels(all bool) { u.grammar.AllChannels = all }

// Password remembers the default user's, to put it back with the function that it returns.
func (u *Registry) Password() (restore func()) {
	user, rule := u.def.now.Load(), u.requirePass
	return func() {
		u.put(user)
		u.requirePass = rule
	}
}
