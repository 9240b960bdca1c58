package node

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/node/internal/engine"
	"github.com/redoubtdb/redoubt/node/internal/server"
)

// userDirective declares a user, as a line of an ACL file does.
const userDirective = "user"

// Directives are lines of a redis.conf that a node starts with: users, and parameters of CONFIG SET
// for which Config has no field. The zero value has none.
type Directives struct {
	all   []directive
	users []string

	// Each is tried on these, so that all mistakes are known before a node starts.
	engine   *engine.Engine
	settings *settings
}

type directive struct {
	name string
	args []string
}

// DirectiveNames are the names that Directives.Add knows.
func DirectiveNames() []string {
	names := []string{userDirective}
	for _, p := range parameters {
		names = append(names, p.name)
	}
	return names
}

// Add checks a directive and keeps it. It is not effective if it is about something that a node does not do.
func (d *Directives) Add(name string, args []string) (effective bool, err error) {
	if d.engine == nil {
		d.engine = engine.New(engine.Config{Table: Table()})
		d.settings = newSettings(&Config{MaxMemoryPolicy: "noeviction"}, server.Listeners{}, d.engine, slog.New(slog.DiscardHandler))
	}
	idle := slices.ContainsFunc(idleParameters(), func(p parameter) bool { return p.name == name })
	if p, _ := findParameter(name); idle && p.set == nil {
		return false, nil
	}
	if name == userDirective {
		if len(args) == 0 || slices.Contains(d.users, args[0]) {
			return false, badValue("each user needs a name of its own")
		}
		d.users = append(d.users, args[0])
	}
	next := directive{name, args}
	if err := next.apply(d.engine, d.settings); err != nil || idle {
		return false, err
	}
	d.all = append(d.all, next)
	return true, nil
}

// Check reports users in a configuration that keeps its users elsewhere.
func (d *Directives) Check(usersElsewhere bool) error {
	if d != nil && len(d.users) > 0 && usersElsewhere {
		return badValue("user lines do not go with aclfile or managed-users: keep all users in one place")
	}
	return nil
}

func (d directive) apply(e *engine.Engine, s *settings) error {
	e.Lock()
	defer e.Unlock()
	if d.name == userDirective {
		return e.Users.Declare(d.args[0], d.args[1:])
	}
	p, known := findParameter(d.name)
	switch {
	case !known:
		return errNoParameter
	case p.set == nil:
		return errStartParameter
	}
	return p.set(e, s, strings.Join(d.args, " "))
}

// configure gives a new node its users and directives, before any client is served.
func (n *Node) configure() error {
	if err := n.engine.Users.Configure(n.cfg.users()); err != nil {
		return err
	}
	// Redis takes such a file as well, but it may be what a failed copy has left.
	if n.cfg.ACLFile != "" && n.engine.Users.Open() {
		n.log.Warn(`the ACL file lets clients in without a password; if that is not meant, give it the line "user default off"`, "file", n.cfg.ACLFile)
	}
	if n.cfg.Directives == nil {
		return nil
	}
	for _, d := range n.cfg.Directives.all {
		if err := d.apply(n.engine, n.settings); err != nil {
			return fmt.Errorf("%s: %w", d.name, err)
		}
	}
	n.engine.NotifyConfigured()
	return nil
}
