package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"

	"github.com/redoubtdb/redoubt/internal/base/respreply"
)

// login is how a client connects. The zero value has neither TLS nor a password.
type login struct {
	tls            *tls.Config
	caFile         string // stands for tls in redis-benchmark
	user, password string
}

func (l login) dial(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, ready)
	defer cancel()
	dial := new(net.Dialer).DialContext
	if l.tls != nil {
		dial = (&tls.Dialer{Config: l.tls}).DialContext
	}
	conn, err := dial(ctx, "tcp", addr)
	if err != nil || l.password == "" {
		return conn, err
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if _, err = conn.Write(appendCommand(nil, "AUTH", []byte(cmp.Or(l.user, "default")), []byte(l.password))); err == nil {
		_, err = readReply(respreply.NewReader(conn))
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}
