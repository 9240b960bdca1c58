package engine

import (
	"time"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/auth/users"
)

// user is what the client may do at this moment.
func (s *Session) user() *acl.User { return s.account.User() }

// mustAuthenticate tells whether the client may do nothing before AUTH. It changes with
// the default user.
func (s *Session) mustAuthenticate() bool {
	return !s.authenticated && !s.e.Users.Open()
}

// check decides whether the client's user may run a command, and keeps a denial for ACL
// LOG.
func (s *Session) check(cmd *command.Command, args [][]byte) acl.Verdict {
	u := s.user()
	if u.Unrestricted() {
		return acl.Verdict{}
	}
	r := s.e.Users.Request(cmd, args)
	v := u.Check(r)
	switch v.Reason {
	case acl.Allowed:
	case acl.DeniedCommand:
		s.auditDenial(cmd)
		s.logDenial(v.Reason, cmd.FullName(), u.Name(), args)
	default:
		s.logDenial(v.Reason, string(args[v.Arg]), u.Name(), args)
	}
	return v
}

// permit is check with the error to answer.
func (s *Session) permit(cmd *command.Command, args [][]byte) error {
	if v := s.check(cmd, args); v.Reason != acl.Allowed {
		return command.Error("NOPERM " + users.Denial(v, s.user(), cmd, nil))
	}
	return nil
}

// whyNotAnyMore ends the answer to a queued command that is no longer allowed.
var whyNotAnyMore = map[acl.Reason]string{
	acl.DeniedCommand: "no permission to execute the command or subcommand",
	acl.DeniedKey:     "no permission to touch the specified keys",
	acl.DeniedChannel: "no permission to access one of the channels used as argument to the command",
}

// permitQueued decides once more about a command that MULTI has queued: rules may have
// changed since.
func (s *Session) permitQueued(q queued) error {
	if v := s.check(q.cmd, q.args); v.Reason != acl.Allowed {
		return command.Error("NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. " +
			"This command is no longer allowed for the following reason: " + whyNotAnyMore[v.Reason])
	}
	return nil
}

// MayReadAnyKey implements command.KeyGuard.
func (s *Session) MayReadAnyKey(x *command.Ctx) bool { return s.mayUseAllKeys(x, command.KeyAccess) }

// UserHasPassword reports whether a login as the session's user proves anything.
func (s *Session) UserHasPassword() bool { return !s.user().NoPass() }

// mayUseAllKeys reports whether the user has some kinds of access to every key in the running command.
func (s *Session) mayUseAllKeys(x *command.Ctx, access command.KeyFlags) bool {
	u := s.user()
	return u.Unrestricted() || u.CheckAnyKey(s.e.Users.Request(x.Cmd, x.Args), access)
}

// logDenial keeps a denial of the command that args are.
func (s *Session) logDenial(why acl.Reason, object, user string, args [][]byte) {
	where := acl.TopLevel
	if s.tx != nil || s.e.inExec {
		where = acl.InMulti
	}
	if r := s.e.scripts.run; r != nil && r.by == s {
		where = acl.InScript
	}
	now := time.Now()
	s.e.Users.Log.Add(acl.Entry{
		Reason: why, Context: where, Object: object, User: user,
		Client: s.describe(now, args), Updated: now.UnixMilli(),
	})
}

// UserName is whom the client is logged in as.
func (s *Session) UserName() string { return s.user().Name() }
