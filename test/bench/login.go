package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
)

// login is how a client connects. The zero value has neither TLS nor a password.
type login struct {
	tls            *tls.Config
	caFile         string // stands for tls in redis-benchmark
	user, password string
	readOnly       bool // it sends READONLY, as a former primary region requires
}

func (l login) dial(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, ready)
	defer cancel()
	dial := new(net.Dialer).DialContext
	if l.tls != nil {
		dial = (&tls.Dialer{Config: l.tls}).DialContext
	}
	conn, err := dial(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if l.password != "" {
		err = greet(conn, "AUTH", []byte(cmp.Or(l.user, "default")), []byte(l.password))
	}
	if err == nil && l.readOnly {
		err = greet(conn, "READONLY")
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// greet runs a command that prepares a connection.
func greet(conn net.Conn, name string, args ...[]byte) error {
	if _, err := conn.Write(appendCommand(nil, name, args...)); err != nil {
		return err
	}
	_, err := readReply(respreply.NewReader(conn))
	return err
}
