// Package tokens decides about logins whose password is an ID token (package idtoken). It never calls an issuer: the
// keys come from etcd, where a control plane keeps them.
//
// A Verifier has its own lock, and Check must be called without the engine's, because a signature takes up to milliseconds.
// It remembers only the results of signature checks, in bounded memory and for no longer than their keys. Everything else is
// checked at each login.
package tokens

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
)

// maxVerified is how many signatures are remembered. Beyond it, all are forgotten.
const maxVerified = 4096

var (
	errNoUser       = errors.New("no enabled user accepts it")
	errSeveralUsers = errors.New("several users accept it, so the client must name one")
	errNoKeys       = errors.New("the keys of its issuer have not been fetched")
)

// Verdict is the result of a check.
type Verdict struct {
	User  string // that the login means; "": none
	Rules string // idtoken.Trust.String of that user
	Err   error  // why the token is refused
	// Guess says that the refusal counts as a failed login. A token that has merely expired is no guess: one application
	// with a stale token would slow all logins from its address.
	Guess bool
	// AwaitsKeys says that the token may be accepted in a moment, because its issuer's keys have been requested.
	AwaitsKeys bool

	claims idtoken.Claims
	user   *idtoken.Acceptor
	keys   *idtoken.KeySet // that were tried
}

// At returns the verdict for a later time, at which the token may have expired.
func (v Verdict) At(now time.Time) Verdict {
	if v.Err == nil {
		v.Err = idtoken.CheckTimes(v.claims, now)
	}
	return v
}

// fetched is an issuer's record with its parsed keys.
type fetched struct {
	idtoken.Record
	keys *idtoken.KeySet // nil: there are none
}

// signature is the result of checking one token with some keys.
type signature struct {
	keys *idtoken.KeySet
	err  error
}

// mismatch is a login whose token was signed by none of the keys that an operator has given.
type mismatch struct {
	issuer idtoken.Issuer
	at     time.Time
}

// Verifier checks tokens. It is safe for concurrent use.
type Verifier struct {
	Requests Requests

	verifying chan struct{} // a place for each signature that is being checked

	mu       sync.Mutex
	users    map[string]*idtoken.Acceptor // replaced as a whole
	issuers  map[string]fetched           // by idtoken.Issuer.ID
	verified map[[sha256.Size]byte]signature
	// mismatches has, by user, the last token that only its issuer's given keys have refused.
	mismatches map[string]mismatch
}

// NewVerifier returns a Verifier without users.
func NewVerifier() *Verifier {
	return &Verifier{
		Requests: newRequests(), verified: map[[sha256.Size]byte]signature{}, mismatches: map[string]mismatch{},
		verifying: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)), // as for TLS handshakes
	}
}

// SetUsers replaces the enabled users that log in with tokens, by name. It keeps the map.
func (v *Verifier) SetUsers(users map[string]*idtoken.Acceptor) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.users = users
}

// SetKeys replaces the stored values of all idtoken.Records, by ID.
func (v *Verifier) SetKeys(records map[string]string) {
	v.mu.Lock()
	before := v.issuers
	v.mu.Unlock()

	issuers := map[string]fetched{}
	for id, value := range records {
		f := fetched{Record: idtoken.DecodeRecord([]byte(value))}
		if bytes.Equal(f.Keys, before[id].Keys) {
			f.keys = before[id].keys // so the remembered signatures stay valid
		} else {
			f.keys, _ = idtoken.ParseKeys(f.Keys) // without keys, its tokens are refused
		}
		issuers[id] = f
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	v.issuers = issuers
}

// HasUsers reports whether any user logs in with tokens.
func (v *Verifier) HasUsers() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return len(v.users) > 0
}

// Check decides about a login. A name that no user has may be the token's own subject or object ID.
func (v *Verifier) Check(name, text string, now time.Time) Verdict {
	text = strings.TrimSpace(text) // as read from a file
	token, err := idtoken.Parse(text)
	if err != nil {
		return Verdict{Err: err, Guess: true}
	}
	v.mu.Lock()
	users := v.users
	v.mu.Unlock()
	name, err = chooseUser(users, name, token.Claims)
	if err != nil {
		return Verdict{Err: err, Guess: true}
	}

	user := users[name]
	verdict := Verdict{User: name, Rules: user.String(), claims: token.Claims, user: user}
	if err := user.CheckIssuer(token.Claims); err != nil {
		verdict.Err, verdict.Guess = err, true
		return verdict
	}

	// The claims are checked first only to tell whether new keys would help. They are not reported unless they are signed.
	wrongClaims := user.Check(token.Claims, now)
	keys, err := v.keysOf(user, now)
	if err == nil {
		err = v.verify(keys, token, text)
	}
	if err == nil {
		verdict.Err = wrongClaims
		verdict.Guess = wrongClaims != nil && !errors.Is(wrongClaims, idtoken.ErrUnusable)
		return verdict
	}

	// A wrong signature may be that of a new key too, because some issuers reuse their key IDs.
	verdict.Err, verdict.Guess, verdict.keys = err, keys != nil, keys
	verdict.AwaitsKeys = wrongClaims == nil && !user.Issuer.Static()
	if verdict.AwaitsKeys {
		v.Requests.add(user.Issuer.ID())
	}
	if wrongClaims == nil && user.Issuer.Static() {
		v.mu.Lock()
		v.mismatches[name] = mismatch{user.Issuer, now}
		v.mu.Unlock()
	}
	return verdict
}

// KeyMismatches returns, by the URL of an issuer with given keys, how long ago a token was refused for its signature alone.
// Nothing fetches such keys, so this is the only sign of a rotation. A successful login does not clear it, because
// tokens with the old key stay in use for a while. New keys do.
func (v *Verifier) KeyMismatches(now time.Time) map[string]time.Duration {
	v.mu.Lock()
	defer v.mu.Unlock()
	maps.DeleteFunc(v.mismatches, func(name string, m mismatch) bool {
		user := v.users[name]
		return user == nil || user.Issuer.URL != m.issuer.URL || !bytes.Equal(user.Issuer.Keys, m.issuer.Keys)
	})

	ages := map[string]time.Duration{}
	for _, m := range v.mismatches {
		age := now.Sub(m.at)
		if other, seen := ages[m.issuer.URL]; !seen || age < other {
			ages[m.issuer.URL] = age
		}
	}
	return ages
}

// HasNewKeys reports whether another Check is worth its time, after a verdict that awaits keys. It is quick.
func (v *Verifier) HasNewKeys(verdict Verdict, now time.Time) bool {
	keys, err := v.keysOf(verdict.user, now)
	return err == nil && keys != verdict.keys
}

// chooseUser returns the user that a login means. Entra's credential providers cannot be given a name, and send the
// token's object ID. The choice only decides which rules apply, so it may rest on claims that are not verified yet.
func chooseUser(users map[string]*idtoken.Acceptor, name string, claims idtoken.Claims) (string, error) {
	if users[name] != nil {
		return name, nil
	}
	if name == "" || name != claims.Text("oid") && name != claims.Text("sub") {
		return "", errNoUser
	}

	var selecting, accepting []string
	for _, candidate := range slices.Sorted(maps.Keys(users)) {
		user := users[candidate]
		if !user.Selects(claims) {
			continue
		}
		selecting = append(selecting, candidate)
		if slices.Contains(claims.Audience(), user.Audience) {
			accepting = append(accepting, candidate)
		}
	}
	switch {
	case len(accepting) > 1:
		return "", errSeveralUsers
	case len(accepting) == 1:
		return accepting[0], nil
	case len(selecting) > 0:
		return selecting[0], nil // which refuses the audience, and says so
	}
	return "", errNoUser
}

// keysOf returns the keys that a user accepts now.
func (v *Verifier) keysOf(user *idtoken.Acceptor, now time.Time) (*idtoken.KeySet, error) {
	if user.Issuer.Static() {
		return user.StaticKeys(), nil
	}
	id := user.Issuer.ID()
	v.mu.Lock()
	f := v.issuers[id]
	v.mu.Unlock()

	switch expiry := f.Expiry(user.Issuer); {
	case f.keys == nil:
		return nil, errNoKeys
	case !now.Before(expiry):
		return nil, fmt.Errorf("%w since %s", errNoKeys, f.Fetched.UTC().Format(time.RFC3339))
	}
	return f.keys, nil
}

// verify is KeySet.Verify with a cache. An entry counts only for the very keys that it was made with. Failures are kept
// too, because a client may repeat one wrong token without using up its turns to log in.
func (v *Verifier) verify(keys *idtoken.KeySet, token *idtoken.Token, text string) error {
	sum := sha256.Sum256([]byte(text))
	v.mu.Lock()
	known := v.verified[sum]
	v.mu.Unlock()
	if known.keys == keys {
		return known.err
	}

	v.verifying <- struct{}{}
	err := keys.Verify(token)
	<-v.verifying

	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.verified) >= maxVerified {
		clear(v.verified)
	}
	v.verified[sum] = signature{keys, err}
	return err
}
