package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/internal/etcd/userrules"
)

// Managed users are the same on all nodes of a cluster: each follows them in etcd. A node
// that has lost touch with etcd keeps those it knows. The default user is as off as any
// that is not there, unless there is one of that name.

var (
	errPlainPassword = errors.New("a password must be given by its hash, #<sha256>")
	errUnmatched     = errors.New("a selector that begins with ( does not end with )")
	errUserName      = errors.New("a user's name cannot be empty or contain spaces or null characters")
)

// watchUsers keeps the node's users those of the cluster until ctx ends.
func (n *Node) watchUsers(ctx context.Context) error {
	m := managedUsers{grammar: acl.Grammar{Table: n.engine.Table()}}
	return n.shard.WatchUsers(ctx, func(all []etcdfence.User) {
		users, problems := m.update(all)
		for _, p := range problems {
			if m.known[p.name].read {
				n.log.Error("a user's rules cannot be read, it keeps its permissions; correct them, or upgrade this node", "user", p.name, "err", p.err)
			} else {
				n.log.Error("a user cannot log in; correct its rules, or upgrade this node", "user", p.name, "err", p.err)
			}
		}
		n.engine.Lock()
		defer n.engine.Unlock()
		n.engine.Users.SetAlias(userrules.Alias(m.known[acl.Default].from.Rules))
		n.engine.Users.Tokens.SetUsers(m.acceptors())
		n.engine.ReplaceUsers(users)
		n.unreadUsers.Store(m.unread())
		n.log.Info("users are up to date", "users", len(all))
	})
}

// managedUsers makes users of what is in etcd. Those that have not changed are not made
// again, nor is what is wrong with them told twice.
type managedUsers struct {
	grammar acl.Grammar
	known   map[string]managedUser
}

type managedUser struct {
	from   etcdfence.User
	user   *acl.User
	tokens *idtoken.Acceptor // nil: it takes none
	read   bool              // it has had rules that could be read
	err    error             // why from cannot
}

type userProblem struct {
	name string
	err  error
}

// update returns all users and what is wrong with those that are new or changed.
// Somebody whose rules cannot be understood, as they may be meant for a newer version,
// keeps the permissions that it had, and has none if it is new to this process.
func (m *managedUsers) update(all []etcdfence.User) (map[string]*acl.User, []userProblem) {
	users, known := map[string]*acl.User{}, map[string]managedUser{}
	var problems []userProblem
	for _, from := range all {
		u := m.known[from.Name]
		if u.user == nil || u.from.Rules != from.Rules || u.from.OIDC != from.OIDC || (u.from.Err == nil) != (from.Err == nil) {
			if u = m.change(u, from); u.err != nil {
				problems = append(problems, userProblem{from.Name, u.err})
			}
		}
		users[from.Name], known[from.Name] = u.user, u
	}
	m.known = known
	return users, problems
}

// change is what becomes of u with new rules.
func (m *managedUsers) change(u managedUser, from etcdfence.User) managedUser {
	parsed, err := m.parse(from)
	switch {
	case err == nil:
		u.user = parsed
	case !u.read:
		u.user = m.grammar.New(from.Name)
	case from.Err == nil:
		u.user = m.grammar.Salvage(u.user, from.Rules)
	}
	u.from, u.err, u.read = from, err, u.read || err == nil
	if from.Err != nil {
		return u
	}

	// Like passwords, the accepted tokens change even if the permissions cannot. Rules that cannot be read accept none.
	u.tokens, err = parseTrust(from.OIDC)
	rules := ""
	if u.tokens != nil {
		rules = u.tokens.String()
	}
	u.user, u.err = u.user.WithTokenRules(rules), cmp.Or(u.err, err)
	return u
}

// acceptors returns the enabled users that log in with tokens.
func (m *managedUsers) acceptors() map[string]*idtoken.Acceptor {
	all := map[string]*idtoken.Acceptor{}
	for name, u := range m.known {
		if u.tokens != nil && u.user.Enabled() {
			all[name] = u.tokens
		}
	}
	return all
}

// unread is what the node says of users in its registration; nil: all could be read.
func (m *managedUsers) unread() *etcdfence.UnreadUsers {
	all := etcdfence.UnreadUsers{}
	for _, name := range slices.Sorted(maps.Keys(m.known)) {
		if u := m.known[name]; u.err != nil && len(all) < etcdfence.MaxUnreadUsers {
			all[name] = etcdfence.UnreadUser{Reason: u.err.Error(), Kept: u.read}
		}
	}
	if len(all) == 0 {
		return nil
	}
	return &all
}

func (m *managedUsers) parse(from etcdfence.User) (*acl.User, error) {
	switch {
	case from.Err != nil:
		return nil, from.Err
	case from.Name == "" || !acl.ValidName(from.Name):
		return nil, errUserName
	}
	return parseManaged(m.grammar, from.Name, from.Rules)
}

// CheckUserRules tells why a node of this version could not read the rules of a managed user, or an
// access string; nil: it can. The error is printable and has no password in it.
func CheckUserRules(rules string) error {
	_, err := parseManaged(acl.Grammar{Table: Table()}, acl.Default, rules)
	return err
}

func parseManaged(g acl.Grammar, name, rules string) (*acl.User, error) {
	for _, r := range strings.Fields(rules) {
		if r[0] == '>' || r[0] == '<' {
			return nil, errPlainPassword // which must not be in the log either
		}
	}
	u, err := g.ParseRules(name, rules)
	var bad *acl.RuleError
	switch {
	case err == nil:
		return u, nil
	case !errors.As(err, &bad):
		return nil, errUnmatched
	case acl.MayHoldPassword(bad.Rule):
		return nil, fmt.Errorf("a rule that may hold a password: %w", bad.Err)
	}
	return nil, fmt.Errorf("rule %.64q: %w", bad.Rule, bad.Err)
}
