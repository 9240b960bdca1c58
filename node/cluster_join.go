package node

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/engine"
)

const (
	// accessRounds makes guessing passwords from the digest expensive. Relays may read it, but not the users.
	accessRounds = 10_000
	// accessLockWait is how long the registration waits for a busy engine before it repeats the last digest.
	accessLockWait = 50 * time.Millisecond
)

// sharedParameters change what applications see, so a new shard must have the same values as the others.
var sharedParameters = []string{"maxmemory-policy", notifyParameter, "proto-max-bulk-len", "replica-fresh-reads", "timeout"}

// joinTerms computes what a node registers for etcdfence.CheckJoin. It belongs to the registration's goroutine.
type joinTerms struct {
	cfg      *Config
	engine   *engine.Engine
	settings *settings

	rules, digest, parameters string // the last results
}

// describe returns a digest of everything that decides who may do what on this node, and its shared
// parameters. Both are set per node unless they are managed.
func (j *joinTerms) describe(t *etcdfence.Topology) (access, parameters string) {
	if j.digest == "" {
		j.engine.LockFor(false)
	} else if !j.engine.LockWithin(accessLockWait) {
		return j.digest, j.parameters
	}
	rules, values := j.accessRules(), make([]string, len(sharedParameters))
	for i, name := range sharedParameters {
		values[i] = name + "=" + bindings[name].get(j.engine, j.settings)
	}
	// A value from CONFIG SET moves with the slots. So a member asks only for its configured one, and a new shard offers both.
	configured := notifyParameter + "=" + j.engine.Notifier.Configured()
	if own := t.Shard(j.cfg.Shard); own != nil && own.State != etcdfence.Joining {
		values[slices.Index(sharedParameters, notifyParameter)] = configured
	} else if !slices.Contains(values, configured) {
		values = append(values, configured)
	}
	j.engine.UnlockFor(false)
	j.parameters = strings.Join(values, " ")
	if rules != j.rules {
		key, err := pbkdf2.Key(sha256.New, rules, []byte("redoubt access "+j.cfg.Cluster), accessRounds, 16)
		if err != nil {
			panic(err) // only for a salt or key that is too short
		}
		j.rules, j.digest = rules, hex.EncodeToString(key)
	}
	return j.digest, j.parameters
}

// accessRules is the text behind the digest. The engine's lock is held.
func (j *joinTerms) accessRules() string {
	var disabled []string
	if d := j.cfg.Directives; d != nil {
		for _, name := range d.disabled {
			disabled = append(disabled, strings.ToLower(name))
		}
	}
	slices.Sort(disabled)
	users := []string{"managed"}
	if !j.cfg.ManagedUsers {
		users = j.engine.Users.Rules()
	}
	return fmt.Sprintf("%q %q protected=%t debug=%s plain=%t certificates=%t",
		users, slices.Compact(disabled), j.settings.Protected.Load(), j.cfg.EnableDebugCommand, j.cfg.Listen != "", j.settings.requiresCertificates())
}
