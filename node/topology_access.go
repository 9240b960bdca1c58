package node

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// accessRounds makes guessing passwords from the digest expensive. Relays may read it, but not the users.
	accessRounds = 10_000
	// accessLockWait is how long the registration waits for a busy engine before it repeats the last digest.
	accessLockWait = 50 * time.Millisecond
)

// sharedParameters change what applications see, so a new shard must have the same values as the others.
var sharedParameters = []string{"maxmemory-policy", notifyParameter, "proto-max-bulk-len", "replica-fresh-reads", "timeout"}

// joinTerms is what a node last registered for etcdfence.CheckJoin. It belongs to the registration's goroutine.
type joinTerms struct {
	rules, digest, parameters string
}

// describeJoinTerms returns a digest of everything that decides who may do what on this node, and its shared
// parameters. Both are set per node unless they are managed.
func (n *Node) describeJoinTerms() (access, parameters string) {
	a := &n.topology.terms
	if a.digest == "" {
		n.engine.LockFor(false)
	} else if !n.engine.LockWithin(accessLockWait) {
		return a.digest, a.parameters
	}
	rules, values := n.accessRules(), make([]string, len(sharedParameters))
	for i, name := range sharedParameters {
		values[i] = name + "=" + bindings[name].get(n.engine, n.settings)
	}
	n.engine.UnlockFor(false)
	a.parameters = strings.Join(values, " ")
	if rules != a.rules {
		key, err := pbkdf2.Key(sha256.New, rules, []byte("redoubt access "+n.cfg.Cluster), accessRounds, 16)
		if err != nil {
			panic(err) // only for a salt or key that is too short
		}
		a.rules, a.digest = rules, hex.EncodeToString(key)
	}
	return a.digest, a.parameters
}

// accessRules is the text behind the digest. The engine's lock is held.
func (n *Node) accessRules() string {
	var disabled []string
	if d := n.cfg.Directives; d != nil {
		for _, name := range d.disabled {
			disabled = append(disabled, strings.ToLower(name))
		}
	}
	slices.Sort(disabled)
	users := []string{"managed"}
	if !n.cfg.ManagedUsers {
		users = n.engine.Users.Rules()
	}
	return fmt.Sprintf("%q %q protected=%t debug=%s plain=%t certificates=%t",
		users, slices.Compact(disabled), n.settings.Protected.Load(), n.cfg.EnableDebugCommand, n.cfg.Listen != "", n.requiresCertificates())
}

// requiresCertificates reports whether TLS clients must present a certificate.
func (n *Node) requiresCertificates() bool {
	if n.listening.Files == nil {
		return false
	}
	return n.listening.Files.Config().ClientAuth == tls.RequireAndVerifyClientCert
}
