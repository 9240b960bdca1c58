package engine

import (
	"bytes"
	"math/rand/v2"
	"time"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/auth/logins"
)

const (
	errWrongPass     command.Error = "WRONGPASS invalid username-password pair or user is disabled."
	errTooManyLogins command.Error = "ERR too many logins from this address have failed; try again in a second, outside of a transaction"
)

// credentials are what a request logs in with; false: it is no login.
func credentials(cmd *command.Command, args [][]byte) (name, password []byte, ok bool) {
	if cmd.Credentials == nil {
		return nil, nil, false
	}
	return cmd.Credentials(args)
}

func authCredentials(args [][]byte) (name, password []byte, ok bool) {
	if len(args) == 2 {
		return []byte(acl.Default), args[1], true
	}
	return args[1], args[2], len(args) == 3
}

func helloCredentials(args [][]byte) (name, password []byte, ok bool) {
	for i := 2; i+2 < len(args); i += 2 {
		if command.EqualFold(args[i], "AUTH") {
			name, password, ok = args[i+1], args[i+2], true
			i++
		}
	}
	return name, password, ok
}

// slowsLogin puts the client to sleep if the request is a login whose turn has not come. It is
// postponed then, as by CLIENT PAUSE: nothing is held meanwhile.
func (s *Session) slowsLogin(cmd *command.Command, args [][]byte) bool {
	if s.client == nil || s.queues(cmd) {
		return false
	}
	name, password, ok := credentials(cmd, args)
	if !ok {
		return false
	}
	now := time.Now()
	wait := s.e.Users.Failures.Wait(logins.NewAttempt(s.peer.Addr, s.e.Users.Resolve(name), password), now, s.slowed)
	if s.slowed = wait > 0; s.slowed {
		// Chance decides who of an address is next, so that nobody is always too late.
		s.client.Sleep(now.Add(wait + rand.N(logins.Interval)))
	}
	return s.slowed
}

// login authenticates as a user, or answers why not.
func (s *Session) login(x *command.Ctx, name, password []byte) bool {
	us, now := s.e.Users, time.Now()
	name = us.Resolve(name)
	attempt := logins.NewAttempt(s.peer.Addr, name, password)
	if us.Failures.Wait(attempt, now, true) > 0 { // it could not wait, as in a transaction
		x.Error(errTooManyLogins)
		return false
	}
	if s.takesToken(name, password) {
		refusal := s.loginWithVerdict(s.takeVerdict(name, password), name, attempt, x.Args)
		if refusal != "" {
			x.Error(refusal)
		}
		return refusal == ""
	}

	user := us.Get(string(name))
	if !user.Authenticate(password) {
		s.logDenial(acl.DeniedAuth, string(x.Args[0]), redactName(name), x.Args)
		if total, tell := us.Failures.Failed(attempt, now); tell > 0 {
			s.auditLogin(user, "", tell, total)
		}
		x.Error(errWrongPass)
		return false
	}
	us.Failures.Succeeded(attempt, now)
	s.actAs(us.Account(user.Name()))
	return true
}

// redactName returns a login's name for ACL LOG. A client that has swapped its arguments sends its token there.
// Any client can make this run under the lock, so it is cheaper than idtoken.Redact.
func redactName(name []byte) string {
	const longestName = 64
	if len(name) > longestName && bytes.Contains(name[:longestName], []byte(tokenPrefix)) {
		return "(ID token)"
	}
	return string(name)
}
