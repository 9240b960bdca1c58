package node

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/text/suggest"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/server"
)

// userDirective declares a user, as a line of an ACL file does.
const userDirective = "user"

// Directives are lines of a redis.conf that a node starts with: users, disabled commands, and parameters of
// CONFIG SET for which Config has no field. The zero value has none.
type Directives struct {
	all      []directive
	users    []string
	disabled []string // names of commands

	// trial is a scratch copy that each directive is tried on, so that all mistakes are known before a node starts.
	trial *settings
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

// Add validates a directive and keeps it. effective is false for a setting that has no effect on a node.
func (d *Directives) Add(name string, args []string) (effective bool, err error) {
	if d.trial == nil {
		d.trial = newSettings(&Config{}, server.Listeners{}, engine.New(engine.Config{Table: Table()}), slog.New(slog.DiscardHandler))
	}
	declared := config.Lookup(name)
	noEffect := declared != nil && declared.NoEffect
	if noEffect && !declared.In(config.Runtime) {
		return false, nil
	}
	if name == userDirective {
		if len(args) == 0 || slices.Contains(d.users, args[0]) {
			return false, badValue("each user needs a unique name")
		}
		d.users = append(d.users, args[0])
	}
	next := directive{name, args}
	if err := next.apply(d.trial); err != nil || noEffect {
		return false, err
	}
	d.all = append(d.all, next)
	return true, nil
}

// Disable makes a command unknown to clients. effective is false for a command of Redis or Valkey that a node lacks anyway.
func (d *Directives) Disable(name string) (effective bool, err error) {
	name = strings.ToLower(name)
	switch {
	case strings.Contains(name, "|"):
		return false, badValue("only whole commands can be disabled; deny a subcommand to users instead, as in: user default on >PASSWORD ~* &* +@all -config|set")
	case Table().Find([]byte(name)) != nil:
		d.disabled = append(d.disabled, name)
		return true, nil
	case command.Absent(name) != "":
		return false, nil
	}
	// A misspelled name must not leave the command enabled.
	var names []string
	for _, c := range Table().All() {
		names = append(names, c.Name)
	}
	if like := suggest.Nearest(name, names); like != "" {
		return false, badValue(fmt.Sprintf("no such command, did you mean %q?", strings.ToUpper(like)))
	}
	return false, badValue("no such command; correct or remove this line")
}

// Check reports users in a configuration that keeps its users elsewhere.
func (d *Directives) Check(usersElsewhere bool) error {
	if d != nil && len(d.users) > 0 && usersElsewhere {
		return badValue("user lines cannot be combined with aclfile or managed-users: keep all users in one place")
	}
	return nil
}

func (d directive) apply(s *settings) error {
	s.engine.Lock()
	defer s.engine.Unlock()
	if d.name == userDirective {
		return s.engine.Users.Declare(d.args[0], d.args[1:])
	}
	return s.set(d.name, strings.Join(d.args, " "))
}

// configure gives a new node its users and directives, before any client is served.
func (n *Node) configure() error {
	if err := n.engine.Users.Configure(n.cfg.users()); err != nil {
		return err
	}
	// Redis takes such a file as well, but it may be what a failed copy has left.
	if n.cfg.ACLFile != "" && n.engine.Users.Open() {
		n.log.Warn(`the ACL file allows clients without a password; if that is not intended, add the line "user default off"`, "file", n.cfg.ACLFile)
	}
	if n.cfg.Directives == nil {
		return nil
	}
	for _, name := range n.cfg.Directives.disabled {
		n.engine.Disable(name)
	}
	for _, d := range n.cfg.Directives.all {
		if err := d.apply(n.settings); err != nil {
			return fmt.Errorf("%s: %w", d.name, err)
		}
	}
	n.engine.Notifier.MarkConfigured()
	return nil
}
