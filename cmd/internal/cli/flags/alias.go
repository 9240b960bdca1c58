package flags

import "github.com/spf13/pflag"

// AddAlias keeps a former name of a flag working, without listing it in the help.
func AddAlias(set *pflag.FlagSet, former, name string) {
	alias := *set.Lookup(name)
	alias.Name, alias.Shorthand, alias.Hidden = former, "", true
	set.AddFlag(&alias)
}
