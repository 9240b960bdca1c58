package reconcile

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
)

// Settings are a cluster's users and parameters, by their keys in etcd.
type Settings map[string]string

// SettingsWithIssuers returns what a cluster's resources ask for. The parameters are those of its group.
func SettingsWithIssuers(c *spec.Cluster, users []spec.User, issuers map[string]spec.Issuer, parameters map[string]string) Settings {
	all := project(Access{Users: users, Issuers: issuers, DefaultUser: c.DefaultUserName()}, spec.Overlay(parameters, c.Parameters))
	all[settingACL], all[settingGroup] = c.ACLName, c.ParameterGroupName
	return all
}

// Parameters returns the values of the parameters, by name.
func (s Settings) Parameters() map[string]string {
	all := map[string]string{}
	for key, text := range s {
		var p struct{ Value string }
		if name, ok := strings.CutPrefix(key, "parameters/"); ok && json.Unmarshal([]byte(text), &p) == nil {
			all[name] = p.Value
		}
	}
	return all
}

// TokenRules describes the tokens that each user accepts, by name. It omits the users that take none.
func (s Settings) TokenRules() map[string]string {
	all := map[string]string{}
	for key, value := range s {
		name, isUser := strings.CutPrefix(key, "users/")
		if trust := idtoken.TrustOf(value); isUser && trust != nil {
			all[name] = trust.String()
		}
	}
	return all
}

// Unapplied lists what a change of resources asks for in vain, in a cluster that takes its settings from another region.
func Unapplied(before, after, actual Settings) []string {
	if !hasUsers(actual) { // a new standby
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(differing(before, after))), func(key string) bool { return after[key] == actual[key] })
}

// Overrides returns the inherited values that a primary region keeps in place of its local ones.
func (h Inheritance) Overrides(generation uint64, local, actual Settings) Settings {
	return h.next(generation, local, actual).Values
}

// HasPasswords reports whether the settings let a user log in with each of its passwords, and with no other.
// For a user with tokens, it compares the issuer's name, the audience, the subject and the claims.
func (s Settings) HasPasswords(u spec.User) bool {
	trust := idtoken.TrustOf(s["users/"+u.Name])
	if trust != nil || u.Authentication == spec.ByToken {
		return trust != nil && trust.Issuer.Name == u.Issuer && trust.Audience == u.Audience && trust.Subject == u.Subject && maps.Equal(trust.Claims, u.Claims)
	}

	u.AccessString = ""
	_, rest, found := strings.Cut(s["users/"+u.Name], `"`+rules(u))
	return found && !strings.HasPrefix(rest, " #")
}
