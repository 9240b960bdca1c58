package acl

import (
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/command"
)

// KeyFilter is for a request that finds its keys in the data, all of them with one of some prefixes. It returns
// the keys with which the request may do what flags say, or nil if that is all of them. The filter needs no lock.
func (u *User) KeyFilter(r *Request, flags command.KeyFlags, prefixes []string) func(key string) bool {
	need := accessOf(flags)
	selectors := slices.DeleteFunc(append([]*selector{u.root}, u.more...), func(s *selector) bool { return s.check(r).Reason != Allowed })
	restricted := slices.ContainsFunc(prefixes, func(prefix string) bool {
		return !slices.ContainsFunc(selectors, func(s *selector) bool { return s.covers(prefix, need) })
	})
	if !restricted {
		return nil
	}
	return func(key string) bool {
		return slices.ContainsFunc(selectors, func(s *selector) bool { return s.mayTouch([]byte(key), need) })
	}
}

// Readable returns those of keys that a pattern of the user lets it read, whatever commands it may run.
// It does not change keys, but may return them.
func (u *User) Readable(keys []string) []string {
	if u.root.allKeys {
		return keys
	}
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		may := func(s *selector) bool { return s.allKeys || s.mayTouch([]byte(key), read) }
		return !may(u.root) && !slices.ContainsFunc(u.more, may)
	})
}

// covers reports whether a pattern evidently allows every key with a prefix.
func (s *selector) covers(prefix string, need access) bool {
	return s.allKeys || slices.ContainsFunc(s.keys, func(k keyPattern) bool {
		literal, open := strings.CutSuffix(k.pattern, "*")
		return k.may&need == need && open && !strings.ContainsAny(literal, `*?[\`) && strings.HasPrefix(prefix, literal)
	})
}
