package wire

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/spec"
)

// Scope are the clusters that a token is for: names, and beginnings of names with a star
// behind them (shop-*). An empty one is no limit.
type Scope []string

const maxScope = 100

// Limited reports whether there is anything that the scope does not have.
func (s Scope) Limited() bool { return len(s) > 0 }

// Has reports whether a name is within the scope.
func (s Scope) Has(name string) bool {
	return !s.Limited() || slices.ContainsFunc(s, func(entry string) bool {
		start, open := strings.CutSuffix(entry, "*")
		return name == entry || open && strings.HasPrefix(name, start)
	})
}

// Validate reports what is wrong with the scope of a token of some role.
func (s Scope) Validate(role Role) (p spec.Problems) {
	wrong := func(format string, args ...any) {
		p = append(p, spec.Problem{Path: "clusters", Message: fmt.Sprintf(format, args...)})
	}
	switch {
	case s != nil && len(s) == 0: // as of a variable that was not set: it must not mean all
		wrong("must name a cluster; omit it to allow all")
	case len(s) > maxScope:
		wrong("must have at most %d entries, not %d", maxScope, len(s))
		return p
	case s.Limited() && role == Admin:
		wrong("cannot limit the admin role, which can create tokens: use operate")
	}
	for _, entry := range s {
		name := entry
		if start, open := strings.CutSuffix(entry, "*"); open {
			name = strings.TrimSuffix(start, "-")
		}
		if spec.CheckName(name) != nil {
			wrong("%q is neither a name such as shop nor a prefix pattern such as shop-*", entry)
		}
	}
	return p
}
