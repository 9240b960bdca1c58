package cluster

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/redis/go-redis/v9"
)

// replyTimeout lets a client outwait any stall that its primary survives.
const replyTimeout = LongLease

// ClientOptions describe a client with one connection that sends each command once, so its outcome is known.
// It has neither a login nor TLS.
func ClientOptions(addr string) *redis.Options {
	return &redis.Options{
		Addr: addr, MaxRetries: -1, DialTimeout: replyTimeout, ReadTimeout: replyTimeout,
		WriteTimeout: replyTimeout, DisableIdentity: true, PoolSize: 1,
	}
}

// ClientOptions are those of the package's function, with the login and TLS.
func (s Setup) ClientOptions(addr string) *redis.Options {
	o := ClientOptions(addr)
	if s.aclFile != "" {
		o.Username, o.Password = Username, Password
	}
	if s.TLS != nil {
		o.TLSConfig = s.TLS.Client()
	}
	return o
}

// Dial returns a client with ClientOptions. The caller closes it.
func (s Setup) Dial(addr string) *redis.Client { return redis.NewClient(s.ClientOptions(addr)) }

// DialContext is net.Dialer's, for a test that speaks the protocol itself. It completes TLS and the login.
func (s Setup) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, replyTimeout)
	defer cancel()
	dial := new(net.Dialer).DialContext
	if s.TLS != nil {
		dial = (&tls.Dialer{Config: s.TLS.Client()}).DialContext
	}
	nc, err := dial(ctx, network, addr)
	if err != nil || s.aclFile == "" {
		return nc, err
	}
	deadline, _ := ctx.Deadline()
	if err := errors.Join(nc.SetDeadline(deadline), logIn(nc), nc.SetDeadline(time.Time{})); err != nil {
		nc.Close()
		return nil, fmt.Errorf("log in at %s: %w", addr, err)
	}
	return nc, nil
}

func logIn(nc net.Conn) error {
	if _, err := fmt.Fprintf(nc, "AUTH %s %q\r\n", Username, Password); err != nil {
		return err
	}
	reply, err := bufio.NewReader(nc).ReadString('\n') // nothing follows it
	if err == nil && reply != "+OK\r\n" {
		err = errors.New(reply)
	}
	return err
}

// ping sends PING on a new connection.
func (s Setup) ping(ctx context.Context, addr string) error {
	o := s.ClientOptions(addr)
	o.DialerRetries = 1
	db := redis.NewClient(o)
	defer db.Close()
	return db.Ping(ctx).Err()
}
