package exporter

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

// The shard's primary decides about logins, so users, rules and the throttling of failed logins are the cluster's own.

const (
	errUnchecked respreply.Error = "NOMASTERLINK the exporter cannot check the login with the cluster; see its log"
	errOpenUser  respreply.Error = "DENIED the user has no password, so it can export only over loopback or with a client certificate"
)

// login is the arguments of AUTH, or nil.
type login []string

// user returns the user that l has logged in as on conn. "default" may be an alias, which only a node can resolve.
func (l login) user(conn *wire.Conn) string {
	if len(l) == 2 && l[0] != acl.Default {
		return l[0]
	}
	if reply, err := conn.Do("ACL", "WHOAMI"); err == nil {
		return reply.String()
	}
	return acl.Default // the user may lack that command; the primary's own audit event still names it
}

func (l login) send(conn *wire.Conn) (err error) {
	if l != nil {
		_, err = conn.Do(append([]string{"AUTH"}, l...)...)
	} else if _, err = conn.Do("PING"); respreply.Code(err) == "NOPERM" {
		return nil
	}
	return err
}

func (c *client) authenticate(ctx context.Context, l login) error {
	err := c.askPrimary(ctx, func(conn *wire.Conn) error {
		err := l.send(conn)
		if err == nil {
			c.login, c.user = l, l.user(conn)
		}
		return err
	})
	if err != nil {
		c.record(audit.Event{Action: "login"}, err) // without the name, which may be a misplaced password
	}
	return err
}

// authorize decides about SYNC, or PSYNC with its two arguments.
func (c *client) authorize(ctx context.Context, request string, psync []string) error {
	err := c.checkRights(ctx)
	if err == nil {
		err = c.admit(ctx, psync)
	}
	c.record(audit.Event{Action: "export", Actor: cmp.Or(c.user, acl.Default), Command: []string{request}}, err)
	return err
}

// whileAuthorized runs a transfer, and disconnects the client if its user loses the right to it.
func (c *client) whileAuthorized(ctx context.Context, transfer func() error) error {
	var reviewer errgroup.Group
	reviewer.Go(func() error {
		for backoff.Sleep(ctx, reviewEvery) == nil {
			if err := c.checkRights(ctx, "REVIEW"); wire.Refused(err) { // an unavailable primary is no reason
				c.record(audit.Event{Action: "login", Actor: cmp.Or(c.user, acl.Default)}, err)
				c.disconnect()
				return fmt.Errorf("its user may no longer export: %w", err)
			}
		}
		return nil
	})
	err := transfer()
	c.disconnect()
	revoked := reviewer.Wait()
	if isFatal(err) || revoked == nil {
		return err
	}
	return revoked
}

// checkRights requires a user who may run PSYNC and read all keys. With the option REVIEW, the primary audits only
// a refusal.
func (c *client) checkRights(ctx context.Context, options ...string) error {
	return c.askPrimary(ctx, func(conn *wire.Conn) error {
		if err := c.login.send(conn); err != nil {
			return err
		}
		reply, err := conn.Do(append([]string{"PSYNC", "EXPORT", c.nc.RemoteAddr().String()}, options...)...)
		// Without a password, the cluster relies on its bind address or on client certificates, which this port must not bypass.
		if err == nil && reply.String() != "OK" && !localOrCertified(c.nc) {
			return errOpenUser
		}
		return err
	})
}

func localOrCertified(nc net.Conn) bool {
	if t, ok := nc.(*tls.Conn); ok && len(t.ConnectionState().VerifiedChains) > 0 {
		return true
	}
	addr, ok := nc.RemoteAddr().(*net.TCPAddr)
	return ok && addr.IP.IsLoopback()
}

func (c *client) record(e audit.Event, err error) {
	e.Address, e.Resource = c.nc.RemoteAddr().String(), fmt.Sprint("shard/", c.Shard.Number)
	if err != nil {
		if e.Outcome, e.Reason = audit.Failed, respreply.Code(err); wire.Refused(err) {
			e.Outcome = audit.Denied
		} else if errors.Is(err, errFinished) {
			e.Outcome, e.Reason = audit.Denied, "the export has finished"
		}
	}
	c.server.Audit.Record(e)
}

// askPrimary runs ask on a new connection. It returns the primary's refusal, or errUnchecked.
func (c *client) askPrimary(ctx context.Context, ask func(*wire.Conn) error) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for wait := (backoff.Backoff{Most: time.Second}); ; {
		err := c.askOnce(ctx, ask)
		if err == nil || wire.Refused(err) {
			return err
		}
		if backoff.Sleep(ctx, wait.Next()) != nil {
			c.log.Warn("cannot check a login", "err", err)
			return errUnchecked
		}
	}
}

func (c *client) askOnce(ctx context.Context, ask func(*wire.Conn) error) error {
	if err := c.server.logins.Acquire(ctx, 1); err != nil {
		return err
	}
	defer c.server.logins.Release(1)
	st, err := c.Shard.Fence.State(ctx)
	if err != nil {
		return err
	}
	nodes, err := c.Shard.Fence.Peers(ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(nodes, func(n etcdfence.NodeInfo) bool { return st.Leader != nil && n.ID == st.Leader.NodeID })
	if i < 0 {
		return etcdfence.ErrNoLeader
	}
	nc, err := c.server.DialNode(ctx, nodes[i])
	if err != nil {
		return err
	}
	conn := wire.NewConn(ctx, nc)
	defer conn.Close()
	return ask(conn)
}
