package effects

import (
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/risk"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/internal/etcd/userrules"
)

// login is a user's rules, taken apart so that no message shows a password's hash.
type login struct {
	on, noPassword bool
	hashes         []string
	permissions    string
}

func parseLogin(rules string) (u login) {
	var permissions []string
	for word := range strings.FieldsSeq(rules) {
		switch lower := strings.ToLower(word); {
		case lower == "on", lower == "off":
			u.on = lower == "on"
		case lower == "nopass":
			u.noPassword = true
		case strings.HasPrefix(word, "#"):
			u.hashes = append(u.hashes, word)
		default:
			permissions = append(permissions, word)
		}
	}
	u.permissions = strings.Join(permissions, " ")
	return u
}

// accessString returns the value that restores the permissions. Without "on", it would turn the user off.
func (u login) accessString() string {
	state := "off "
	if u.on {
		state = "on "
	}
	return strings.TrimSpace(state + u.permissions)
}

// logins names each user whose access changes.
func (c Change) logins(l *list) {
	for _, name := range changedKeys(c.Before.Users, c.After.Users) {
		was, is := parseLogin(c.Before.Users[name]), parseLogin(c.After.Users[name])
		switch {
		case c.After.Users[name] == "":
			l.add(wire.EffectClose, "", "User %s is removed, and its connections are closed.", name)
			continue
		case was.on && !is.on && name == spec.DefaultUser:
			l.add(wire.EffectClose, "", "Clients that do not log in lose their access.")
			continue
		case was.on && !is.on:
			l.add(wire.EffectClose, "", "User %s is turned off, and can no longer log in.", name)
		case !is.on:
		case is.noPassword && !(was.on && was.noPassword):
			l.add(wire.EffectRisk, "", "Any client can connect as user %s, without a password.", name)
		case !was.on:
			l.add(wire.EffectChange, "", "User %s can log in.", name)
		case was.noPassword && !is.noPassword:
			l.add(wire.EffectClose, "", "User %s needs a password to log in.", name)
		case len(without(was.hashes, is.hashes)) > 0:
			l.add(wire.EffectClose, "", "A former password of user %s no longer logs in. To undo this, you need that password.", name)
		}
		if was.on && was.permissions != is.permissions {
			l.add(wire.EffectRisk, "", "The permissions of user %s change from %q to %q, also on open connections.", name, was.accessString(), is.accessString())
		}
	}
}

// tokenLogins names each user that accepts other tokens.
func (c Change) tokenLogins(l *list) {
	for _, name := range changedKeys(c.Before.Tokens, c.After.Tokens) {
		switch was, is := c.Before.Tokens[name], c.After.Tokens[name]; {
		case c.After.Users[name] == "":
		case was == "":
			l.add(wire.EffectChange, "", "User %s accepts the tokens with %s.", name, is)
		case is == "":
			l.add(wire.EffectClose, "", "User %s no longer accepts tokens. Its open connections last up to 12 more hours.", name)
		default:
			l.add(wire.EffectClose, "", "User %s accepts the tokens with %s, instead of %s. Its open connections last up to 12 more hours.", name, is, was)
		}
	}
}

// OfIssuer names the given keys that an update of an issuer removes.
func OfIssuer(was, is *spec.Issuer) []wire.Effect {
	var l list
	// Both are valid, so only keys that are not given fail to parse.
	before, _ := idtoken.ParseKeys([]byte(was.Keys))
	after, _ := idtoken.ParseKeys([]byte(is.Keys))
	switch {
	case after == nil:
	case before == nil:
		l.add(wire.EffectRisk, "", "The issuer's keys are no longer fetched. Logins fail when it signs with another key, until you update them.")
	default:
		for _, id := range without(before.IDs(), after.IDs()) {
			l.add(wire.EffectClose, "", "Tokens that were signed with the key %q no longer log in.", id)
		}
	}
	return l.effects
}

// defaultUser covers clients that log in by password alone.
func (c Change) defaultUser(l *list) {
	switch was, is := userrules.Users(c.Before.Users).WorkingAlias(), userrules.Users(c.After.Users).WorkingAlias(); {
	case was == is:
	case was == "":
		l.add(wire.EffectChange, "", "Clients can log in as user %s by password alone.", is)
	case is == "":
		l.add(wire.EffectClose, "", "Clients can no longer log in as user %s by password alone.", was)
	default:
		l.add(wire.EffectClose, "", "A login by password alone needs the password of user %s instead of %s, and gets its permissions.", is, was)
	}
}

// clients covers what applications must be prepared for, besides their login.
func (c Change) clients(l *list) {
	if c.Before.ClusterMode != spec.ModeEnabled && c.After.ClusterMode == spec.ModeEnabled {
		l.addIrreversible(wire.EffectClose, "cluster_mode", "In cluster mode, applications need a cluster client. The reader endpoint and the Sentinel port are closed.")
	}
	if ports := c.After.EndpointPorts; !slices.Equal(ports, c.Before.EndpointPorts) && movesEndpoint(c.Status, ports) {
		l.add(wire.EffectClose, spec.FieldEndpointPorts, "The endpoint's connections are closed, and clients need its new ports: %s.", spec.FormatPorts(ports))
	}
	if c.After.CAGeneration > c.Before.CAGeneration {
		l.addIrreversible(wire.EffectClose, "ca_generation", "The CA is replaced. After the overlap, clients that trust only the old one cannot connect.")
	}
	if was, is := c.setting("timeout", nil); is.Int > 0 && (was.Int == 0 || is.Int < was.Int) {
		l.add(wire.EffectClose, "", "Connections that are idle for %d s are closed.", is.Int)
	}
	for _, name := range changedKeys(c.Before.Settings, c.After.Settings) {
		if text := risk.Of(name, c.Before.Settings[name], c.After.Settings[name]); text != "" {
			l.add(wire.EffectRisk, "", "%s", text)
		}
	}
	if was, is := c.setting("module-dialect", nil); is != was {
		l.add(wire.EffectRisk, "", "Clients of the JSON and search commands must expect the replies of %s instead of %s.", is.Text, was.Text)
	}
}

func movesEndpoint(s spec.ClusterStatus, ports []int) bool {
	for i, open := range []int{s.ClusterEndpoint.Port, s.ReaderEndpoint.Port, s.SentinelPort} {
		if i < len(ports) && open != 0 && open != ports[i] {
			return true
		}
	}
	return false
}

// OfMembers names the users that an ACL loses. It is for an update that reaches no cluster.
func OfMembers(was, is *spec.ACL) []wire.Effect {
	var l list
	for _, name := range without(was.UserNames, is.UserNames) {
		l.add(wire.EffectChange, "", "User %s is removed from the ACL.", name)
	}
	return l.effects
}

func without(all, others []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(s string) bool { return slices.Contains(others, s) })
}
