package engine

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/node/auth/logins"
	"github.com/redoubtdb/redoubt/node/auth/tokens"
	"github.com/redoubtdb/redoubt/node/auth/users"
)

// A login with an ID token runs in three steps, because its signature must not be verified under the engine's lock.
// The command is postponed, the client's goroutine calls CheckToken, and the command runs with the verdict.

const (
	// keysWithin is how long a login waits for an unknown key. It covers the control plane's pause between two fetches.
	keysWithin = 3 * time.Second
	keysPoll   = 50 * time.Millisecond
	// verdictLifetime lets a transaction run the AUTH that it has queued. A verdict must not outlast its key by much.
	verdictLifetime = time.Minute

	// tokenPrefix begins every JWT, as the encoding of a JSON object.
	tokenPrefix = "eyJ"
)

var (
	errUncheckedToken = errors.New("it was not checked before its transaction began to run")
	errUserChanged    = errors.New("its user is off, or has just changed")
)

// tokenCheck is the state of one login with a token. Only the session's own commands and goroutine use it.
type tokenCheck struct {
	name  string
	token string // "" once the verdict is final
	sum   [sha256.Size]byte
	began time.Time

	due     bool // CheckToken has to run
	verdict tokens.Verdict
}

// isFor reports whether c is a recent check of these credentials. c may be nil.
func (c *tokenCheck) isFor(name, token []byte, now time.Time) bool {
	return c != nil && c.name == string(name) && c.sum == sha256.Sum256(token) && now.Sub(c.began) < verdictLifetime
}

// takesToken reports whether a login's password is to be checked as a token. name is resolved.
func (s *Session) takesToken(name, password []byte) bool {
	if len(name) > idtoken.MaxSize || len(password) > idtoken.MaxSize {
		return false
	}
	if user := s.e.Users.Get(string(name)); user != nil {
		return user.TokenRules() != ""
	}
	// The name may be the token's subject.
	return bytes.HasPrefix(password, []byte(tokenPrefix)) && s.e.Users.Tokens.HasUsers()
}

// postponesForToken reports whether the request is a login that has to wait for CheckToken, or for its issuer's keys.
func (s *Session) postponesForToken(cmd *command.Command, args [][]byte) bool {
	name, token, ok := credentials(cmd, args)
	if !ok || s.client == nil {
		return false
	}
	name = s.e.Users.Resolve(name)
	if !s.takesToken(name, token) {
		return false
	}

	c, now := s.tokenCheck, time.Now()
	switch {
	case !c.isFor(name, token, now):
		s.tokenCheck = &tokenCheck{name: string(name), token: string(token), sum: sha256.Sum256(token), began: now, due: true}
	case c.due:
	case !c.verdict.AwaitsKeys || now.Sub(c.began) >= keysWithin:
		c.token = ""
		return false
	case s.e.Users.Tokens.HasNewKeys(c.verdict, s.e.Clock.At(now)):
		c.due = true
	default:
		s.client.Sleep(now.Add(keysPoll))
	}
	return true
}

// CheckToken verifies the token of a login that was postponed for it, and reports whether there was one. The command must
// then run again. It is for the client's own goroutine, and the lock is not held.
func (s *Session) CheckToken() bool {
	c := s.tokenCheck
	if c == nil || !c.due {
		return false
	}
	c.verdict, c.due = s.e.Users.Tokens.Check(c.name, c.token, s.e.Clock.Now()), false
	return true
}

// takeVerdict returns the result of CheckToken for a login that runs.
func (s *Session) takeVerdict(name, token []byte) tokens.Verdict {
	c := take(&s.tokenCheck)
	if !c.isFor(name, token, time.Now()) || c.due {
		return tokens.Verdict{Err: errUncheckedToken, Guess: true}
	}
	return c.verdict
}

// confirmVerdict repeats the checks whose result may have changed since the lock was released.
func (s *Session) confirmVerdict(v tokens.Verdict) tokens.Verdict {
	v = v.At(s.e.Clock.Now())
	user := s.e.Users.Get(v.User)
	if v.Err == nil && (user == nil || !user.Enabled() || user.TokenRules() != v.Rules) {
		v.Err = errUserChanged
	}
	return v
}

// loginWithVerdict authenticates as the token's user, or returns the error reply. args are the request.
func (s *Session) loginWithVerdict(v tokens.Verdict, name []byte, attempt logins.Attempt, args [][]byte) command.Error {
	us, now := s.e.Users, time.Now()
	v = s.confirmVerdict(v)
	if v.Err == nil {
		us.Failures.Succeeded(attempt, now)
		s.actAs(us.Account(v.User))
		s.limitLogin(s.e.Clock.Now().Add(LoginLifetime).Unix())
		return ""
	}

	if v.User != "" {
		name = []byte(v.User)
	}
	s.logDenial(acl.DeniedAuth, string(args[0]), redactName(name), args)
	count := us.Excused.Failed
	if v.Guess {
		count = us.Failures.Failed
	}
	if total, tell := count(attempt, now); tell > 0 {
		s.auditLogin(us.Get(string(name)), "refused token: "+v.Err.Error(), tell, total)
	}

	// Other reasons would tell any client which users exist, and what they accept.
	if errors.Is(v.Err, idtoken.ErrUnusable) {
		return command.Error("WRONGPASS " + printable.Line(v.Err.Error()))
	}
	return errWrongPass
}

// LogInForRelay logs a new client in with the token that its relay has sent. An error is the reply that AUTH would get.
// It may wait for a few seconds. The lock is not held.
func (s *Session) LogInForRelay(ctx context.Context, user, token string) error {
	e := s.e
	e.lock.Lock()
	name, unknown := e.Users.Resolve([]byte(user)), e.Users.Unknown()
	e.lock.Unlock()
	if unknown {
		return users.ErrUnknown
	}

	attempt := logins.NewAttempt(s.peer.Addr, name, []byte(token))
	ctx, cancel := context.WithTimeout(ctx, keysWithin)
	defer cancel()

	for waited := false; ; waited = true {
		e.lock.Lock()
		wait := e.Users.Failures.Wait(attempt, time.Now(), waited)
		e.lock.Unlock()
		if wait == 0 {
			break
		}
		if backoff.Sleep(ctx, wait) != nil {
			return errTooManyLogins
		}
	}

	verdict := e.Users.Tokens.Check(string(name), token, e.Clock.Now())
	for verdict.AwaitsKeys && backoff.Sleep(ctx, keysPoll) == nil {
		if now := e.Clock.Now(); e.Users.Tokens.HasNewKeys(verdict, now) {
			verdict = e.Users.Tokens.Check(string(name), token, now)
		}
	}

	e.lock.Lock()
	defer e.lock.Unlock()
	refusal := s.loginWithVerdict(verdict, name, attempt, [][]byte{[]byte("AUTH")})
	if refusal != "" {
		return refusal
	}
	s.relayLogin = true
	return nil
}

// RenewLogin gives a login by the relay a new lifetime, if its user accepts the token. Otherwise the login keeps its
// deadline, so a failing issuer ends nothing early. It is for the client's own goroutine, and the lock is not held.
func (s *Session) RenewLogin(token string) {
	if !s.relayLogin {
		return
	}
	e, name := s.e, s.UserName()
	verdict := e.Users.Tokens.Check(name, token, e.Clock.Now())

	e.lock.Lock()
	defer e.lock.Unlock()
	verdict = s.confirmVerdict(verdict)
	if verdict.Err == nil && verdict.User == name {
		s.limitLogin(e.Clock.Now().Add(LoginLifetime).Unix())
		return
	}

	attempt := logins.NewAttempt(s.peer.Addr, []byte(name), []byte(token))
	if total, tell := e.Users.Excused.Failed(attempt, time.Now()); tell > 0 {
		s.auditLogin(s.user(), "refused renewal: "+cmp.Or(verdict.Err, errUserChanged).Error(), tell, total)
	}
}
