package searchcmd

import (
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/search/aggregate"
	"github.com/redoubtdb/redoubt/data/search/schema"
)

// FT commands have no key arguments, so a user's key patterns are compared with the prefixes of the index.

const errIndexNoPerm command.Error = "NOPERM User does not have the required permissions for all keys of the index"

// permitPrefixes requires one of some kinds of access to every key with the prefixes, and keeps a denial for ACL LOG.
func permitPrefixes(x *command.Ctx, c Client, prefixes []string, anyOf ...command.KeyFlags) error {
	for _, prefix := range prefixes {
		if slices.ContainsFunc(anyOf, func(f command.KeyFlags) bool { return c.KeyFilter(x.Cmd, x.Args, f, []string{prefix}) == nil }) {
			continue
		}
		c.LogDeniedKeys(prefix+"*", x.Args)
		return errIndexNoPerm
	}
	return nil
}

// permitIndexChange requires write access to every key that the indexes may hold. It skips those that are nil.
func permitIndexChange(x *command.Ctx, c Client, indexes ...*keyspace.IndexDefinition) error {
	var prefixes []string
	for _, d := range indexes {
		if d == nil {
			continue
		}
		if parsed, err := schema.Parse(d.Args); err == nil {
			prefixes = append(prefixes, parsed.Prefixes...)
		} else {
			prefixes = append(prefixes, "")
		}
	}
	return permitPrefixes(x, c, prefixes, command.KeyUpdate)
}

// rulesOf returns a user's rules without passwords, or "" if the user is unrestricted.
func rulesOf(u *acl.User) string {
	if u.Unrestricted() {
		return ""
	}
	isPassword := func(rule string) bool { return rule[0] == '#' }
	return strings.Join(slices.DeleteFunc(strings.Fields(u.Describe()), isPassword), " ")
}

// cursorOwner identifies the client's user and its present rules. The caller adds the index.
func cursorOwner(c Client) aggregate.Owner {
	account := c.Identity().Account
	return aggregate.Owner{Account: account, Rules: rulesOf(account.User())}
}
