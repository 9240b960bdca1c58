package redisconf

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/text/suggest"
)

// Outcome is what becomes of a directive.
type Outcome string

// The outcomes.
const (
	Applied Outcome = "applied"
	Ignored Outcome = "ignored"
	Refused Outcome = "refused"
)

// Verdict is a directive's outcome.
type Verdict struct {
	Directive
	Outcome Outcome
	Why     string // of one that is applied: how that differs from Redis, if it does
}

// Node is what directives are applied to.
type Node struct {
	Flags      []string // names of settings that are flags of a node
	Given      []string // flags that a stronger source has set
	Parameters []string // names of what is no flag, and Direct takes
	SetFlag    func(name, value string) error
	// Direct takes a parameter, and reports whether it has an effect.
	Direct func(name string, args []string) (effective bool, err error)
	// Disable takes the name of a command that clients must not run, and reports whether the node has that command.
	Disable func(command string) (effective bool, err error)
}

// flagOf maps the directives whose flag has another name to that name.
var flagOf = func() map[string]string {
	flags := map[string]string{}
	for s := range config.In(config.Node) {
		for _, directive := range s.Directives {
			flags[directive] = s.Name
		}
	}
	return flags
}()

// isRedisFile reports whether a flag is a path that Redis, too, has. Redis resolves those relative to its dir.
func isRedisFile(s *config.Setting) bool {
	return s.Kind.Type == config.TypeFile && s.In(config.ConfigGet)
}

// Apply gives a node the directives. As in Redis, the last one of a name counts.
func Apply(all []Directive, n Node) []Verdict {
	a := applying{Node: n, last: map[string]Directive{}, host: "127.0.0.1", port: "6379"}
	lastAt := map[string]int{}
	for i, d := range all {
		a.last[d.Name], lastAt[d.Name], a.dir = d, i, dirAfter(a.dir, d)
	}
	verdicts := make([]Verdict, len(all))
	for i, d := range all {
		outcome, why := a.apply(d, i != lastAt[d.Name])
		verdicts[i] = Verdict{d, outcome, why}
	}
	return verdicts
}

type applying struct {
	Node
	last            map[string]Directive
	dir, host, port string
}

func (a *applying) apply(d Directive, repeated bool) (Outcome, string) {
	flag, renamed := flagOf[d.Name]
	if !renamed {
		flag = d.Name
	}
	isFlag, line := slices.Contains(a.Flags, flag), strings.ToLower(d.Name+" "+strings.Join(d.Args, " "))
	_, ownName := a.last[flag]
	switch {
	case d.Name == "rename-command":
		return a.renameCommand(d.Args)
	case reason(builtIn, line) != "":
		return Ignored, reason(builtIn, line)
	case reason(refusals, line) != "":
		return Refused, reason(refusals, line)
	case slices.Contains(a.Given, flag) || renamed && ownName:
		return Ignored, "--" + flag + " is set elsewhere"
	case isFlag && repeated:
		return Ignored, "a later line sets it again"
	case isFlag:
		note, err := a.setFlag(flag, d)
		if err != nil && config.Lookup(flag).Lenient {
			return Ignored, err.Error()
		}
		if err != nil {
			return Refused, err.Error()
		}
		return Applied, note
	case d.Name == "dir":
		return Applied, "only to find files with relative paths; no data is read from it or written to it"
	case reason(needless, line) != "":
		return Ignored, reason(needless, line)
	case !slices.Contains(a.Parameters, d.Name) && strings.HasPrefix(d.Name, "cluster-"):
		return Ignored, whyNoBus
	case !slices.Contains(a.Parameters, d.Name):
		if like := suggest.Nearest(d.Name, slices.Concat(a.Flags, a.Parameters)); like != "" {
			return Refused, fmt.Sprintf("unknown, did you mean %q?", like)
		}
		return Refused, "Redoubt has no such setting; remove this line"
	case len(d.Args) == 0:
		return Refused, `has no value; write "" for an empty one`
	}
	switch effective, err := a.Direct(d.Name, d.Args); {
	case err != nil:
		return Refused, err.Error() + "; correct or remove this line"
	case !effective:
		return Ignored, config.Lookup(d.Name).Help
	}
	return Applied, ""
}

// renameCommand accepts only the form that disables a command. A new name is a secret, and is not quoted.
func (a *applying) renameCommand(args []string) (Outcome, string) {
	switch {
	case len(args) != 2:
		return Refused, `needs a command and "", as in: rename-command FLUSHALL ""; comments need a line of their own`
	case args[1] != "":
		return Refused, `commands can be disabled with "" but not renamed; to keep one for administrators, remove this line and deny the command to other users, ` +
			`as in: user default on >PASSWORD ~* &* +@all -flushall`
	}
	switch effective, err := a.Disable(args[0]); {
	case err != nil:
		return Refused, err.Error()
	case !effective:
		return Ignored, "Redoubt does not have that command"
	}
	return Applied, ""
}

func (a *applying) setFlag(flag string, d Directive) (note string, err error) {
	s := config.Lookup(flag)
	several := d.Name == "bind" || s.Kind.Type == config.TypeList
	if len(d.Args) == 0 || len(d.Args) > 1 && (!several || slices.ContainsFunc(d.Args, func(s string) bool { return strings.HasPrefix(s, "#") })) {
		return "", errOneValue
	}
	value := d.Args[0]
	switch {
	case d.Name == "bind":
		a.host, note, err = bindTo(d.Args)
		value = net.JoinHostPort(a.host, a.port)
	case d.Name == "port":
		note, err = a.setPort(value)
		value = net.JoinHostPort(a.host, a.port)
	case several:
		value = strings.ReplaceAll(strings.Join(d.Args, ","), ",,", ",")
	case isRedisFile(s):
		value = within(a.dir, value)
	}
	if err != nil {
		return "", err
	}
	if other, ok := s.Synonyms[strings.ToLower(value)]; ok {
		value = other
	}
	return note, a.SetFlag(flag, value)
}

func (a *applying) setPort(text string) (note string, err error) {
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return "", errors.New("must be a number from 0 to 65535")
	}
	// Alone, --listen with port 0 would serve on any free port what was meant to be closed.
	if tls := strings.Trim(strings.Join(a.last["tls-port"].Args, ""), "0"); port == 0 && tls == "" && !slices.Contains(a.Given, "tls-port") {
		return "", errors.New("0 leaves nothing to connect to; give a port, or a tls-port")
	}
	a.port = strconv.FormatUint(port, 10)
	if _, bound := a.last["bind"]; !bound {
		note = "on 127.0.0.1 only, whereas Redis would listen on all addresses; add a bind line for others"
	}
	return note, nil
}

// bindTo chooses the one address that a node listens on. It leaves out only those that Redis
// may do without (-), and IPv6's twin of the first.
func bindTo(addresses []string) (host, note string, err error) {
	wildcards := strings.NewReplacer("::*", "::", "*", "0.0.0.0")
	host = wildcards.Replace(strings.TrimPrefix(addresses[0], "-"))
	if host == "" || strings.ContainsAny(host, ", ") {
		return "", "", errors.New("needs addresses separated by spaces")
	}
	for _, other := range addresses[1:] {
		pair := host + " " + wildcards.Replace(other)
		if !strings.HasPrefix(other, "-") && pair != "127.0.0.1 ::1" && pair != "0.0.0.0 ::" {
			return "", "", errors.New("a node listens on one address; keep the one that other machines use, or write 0.0.0.0 and give --announce")
		}
		note = "on " + host + " only: a node listens on one address"
	}
	if net.ParseIP(host).IsUnspecified() {
		note = "on all addresses, IPv4 and IPv6; --announce sets the one that is advertised"
	}
	return host, note, nil
}
