package engine

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/data/acl"
)

// A relay carries a session's State from one primary to the next, and is not trusted to name the user.
// So the node that the client has logged in to adds a proof.

// proofLifetime covers a failover and the clock skew between two nodes.
const proofLifetime = 2 * time.Minute

// ErrLoginRefused wraps every reason why a carried login is not accepted.
var ErrLoginRefused = errors.New("the client's login is not accepted")

// LoginProof shows that a node of the shard had logged a connection in.
type LoginProof struct {
	Issued int64  `json:"issued"` // Unix seconds
	MAC    []byte `json:"mac"`
}

// carriedLogin is everything that a proof is bound to.
type carriedLogin struct {
	state   *State
	user    *acl.User // as this node knows it now
	peer    Peer
	carrier string // the channel key of the process that holds the client's connection
}

// text is what a proof signs. Nodes of different versions must agree on it.
func (l carriedLogin) text(issued int64) []byte {
	if l.carrier == Sidecar {
		l.peer = Peer{} //lint:ignore SA4005 the next statement reads its fields
	}
	text := fmt.Appendf(nil, "%d %d %x %x %x %x %s", issued, l.state.ID, l.carrier, l.peer.Addr, l.peer.Local, l.state.User, credentialsOf(l.user))
	if until := l.state.LoginUntil; until != 0 { // proofs are issued again and again, so only this ends the login
		text = fmt.Appendf(text, " until %d", until)
	}
	if subs := l.state.Subscriptions; subs != nil { // they resume without a command that ACL rules could deny
		for kind, names := range subs.Names {
			for _, name := range names {
				text = fmt.Appendf(text, " %d:%x", kind, name)
			}
		}
	}
	return text
}

// attest adds to the state what the shard's nodes need to accept the login.
func (k *LoginKey) attest(l carriedLogin, now time.Time) {
	if mac := k.sign(l.text(now.Unix())); mac != nil {
		l.state.Proof = &LoginProof{Issued: now.Unix(), MAC: mac}
	}
}

// verify returns why the shard does not accept the login.
func (k *LoginKey) verify(l carriedLogin, now time.Time) error {
	switch st := l.state; {
	case l.user == nil:
		return errors.New("its user is not known here")
	case !l.user.Enabled():
		return errors.New("its user is disabled here")
	case st.Version == 0:
		return errors.New("no node of this shard issues states of version 0")
	case st.LoginUntil != 0 && now.Unix() >= st.LoginUntil:
		return errors.New("its login with a token has expired")
	case l.user.TokenRules() != "": // it has no password, and always needs a proof
	case l.user.NoPass():
		return nil
	case !l.user.HasPasswords():
		return errors.New("its user has no password here")
	}
	return k.verifyProof(l, now)
}

func (k *LoginKey) verifyProof(l carriedLogin, now time.Time) error {
	proof := l.state.Proof
	if proof == nil {
		return errors.New("it has no proof")
	}
	if !k.signed(l.text(proof.Issued), proof.MAC) {
		return errors.New("its user has other passwords here, or its proof was not issued for this connection")
	}
	return checkAge(proof.Issued, now)
}

func checkAge(issued int64, now time.Time) error {
	if age := now.Sub(time.Unix(issued, 0)); age.Abs() > proofLifetime {
		return fmt.Errorf("its proof is %v old and valid for %v: check the nodes' clocks", age.Round(time.Second), proofLifetime)
	}
	return nil
}

// credentialsOf is a digest of a user's passwords, or of its rules for tokens. It leaves the issuer's keys out, or their
// rotation would close connections in a failover.
func credentialsOf(u *acl.User) string {
	sum := sha256.Sum256([]byte(strings.Join(slices.Sorted(slices.Values(u.Passwords())), " ") + u.TokenRules()))
	return hex.EncodeToString(sum[:])
}
