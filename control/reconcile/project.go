package reconcile

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/etcd/userrules"
)

// project is what nodes of a managed cluster find below /redoubt/<cluster>/: users,
// ACLs and parameters, by key. Each user is there as the rules of ACL SETUSER that make
// it from a fresh one. The default user can always be told from its absence: an ACL
// that does not have it turns it off, and may make it an alias (package userrules).
//
//	users/<name>       {"rules": "on #<sha256> ~app:* +@read"}
//	users/<name>       {"rules": "on ~app:* +@read", "oidc": <idtoken.Trust>}
//	acls/<name>        {"user_names": ["alice", "bob"]}
//	parameters/<name>  {"value": "64"}
//	parameters/<name>  {"default": true, "value": "yes"}, which Driver.defaults adds
func project(a Access, parameters map[string]string) map[string]string {
	keys := map[string]string{}
	names := []string{}
	for _, u := range a.Users {
		names = append(names, u.Name)
		keys[etcdkeys.Users+u.Name] = encode(publishedUser(u, a.Issuers))
	}
	if _, ok := keys[etcdkeys.Users+spec.DefaultUser]; !ok {
		keys[etcdkeys.Users+spec.DefaultUser] = encode(map[string]string{"rules": userrules.ForAlias(a.DefaultUser)})
	}
	slices.Sort(names)
	if a.ACL.Name != "" {
		keys[etcdkeys.ACLs+a.ACL.Name] = encode(map[string][]string{"user_names": names})
	}
	for name, v := range parameters {
		keys[etcdkeys.Parameters+name] = encode(map[string]string{"value": v})
	}
	return keys
}

// storedUser is the value of users/<name>. An older node ignores OIDC, and finds a user without passwords, which cannot log in.
type storedUser struct {
	Rules string         `json:"rules"`
	OIDC  *idtoken.Trust `json:"oidc,omitempty"`
}

func publishedUser(u spec.User, issuers map[string]spec.Issuer) storedUser {
	stored := storedUser{Rules: rules(u)}
	if issuer, known := issuers[u.Issuer]; known && u.Authentication == spec.ByToken {
		stored.OIDC = new(u.Trust(issuer))
	}
	return stored
}

// rules are a user's, with its passwords' hashes in front.
func rules(u spec.User) string {
	var words []string
	for _, h := range u.PasswordHashes {
		words = append(words, "#"+h)
	}
	if u.Authentication == spec.NoPassword {
		words = []string{"nopass"}
	}
	if text := strings.TrimSpace(u.AccessString); text != "" {
		words = append(words, text)
	}
	return strings.Join(words, " ")
}

// encode is for types that cannot fail to encode.
func encode(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("reconcile: encode %T: %v", v, err))
	}
	return string(b)
}
