package users

import (
	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/data/command"
)

// Denial says why a request is denied. With the request's arguments it names what was
// not allowed, which may be another user's key.
func Denial(v acl.Verdict, u *acl.User, cmd *command.Command, args [][]byte) string {
	switch {
	case v.Reason == acl.DeniedCommand:
		return "User " + u.Name() + " has no permissions to run the '" + cmd.FullName() + "' command"
	case v.Reason == acl.DeniedKey && args == nil:
		return "No permissions to access a key"
	case v.Reason == acl.DeniedKey:
		return "User " + u.Name() + " has no permissions to access the '" + string(args[v.Arg]) + "' key"
	case args == nil:
		return "No permissions to access a channel"
	}
	return "User " + u.Name() + " has no permissions to access the '" + string(args[v.Arg]) + "' channel"
}
