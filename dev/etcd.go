package dev

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"path/filepath"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdembed"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
)

// etcd is the embedded member and a client that calls it without a network.
type etcd struct {
	server *embed.Etcd
	client *clientv3.Client

	closeOnce sync.Once
	closeErr  error
}

// etcdConfig is an etcd member that keeps its data in dir.
//
// It listens on a socket alone. A port would let every account of the machine in, and
// that for peers takes raft messages from anybody; the member's URL is only its name.
func etcdConfig(dir, socket string, log *slog.Logger) *embed.Config {
	any127 := []url.URL{{Scheme: "http", Host: "127.0.0.1:0"}}
	c := etcdembed.Config(dir, log)
	c.Name = "dev"
	c.ListenPeerUrls, c.AdvertisePeerUrls = nil, any127
	c.ListenClientUrls = []url.URL{{Scheme: "unix", Path: socket}}
	c.AdvertiseClientUrls = c.ListenClientUrls
	c.InitialCluster = c.Name + "=" + any127[0].String()
	return c
}

// startEtcd runs etcd on the directory and waits until it answers.
func startEtcd(ctx context.Context, dir, socket string, log *slog.Logger) (*etcd, error) {
	server, err := etcdembed.Start(etcdConfig(filepath.Join(dir, "etcd"), socket, log))
	if err != nil {
		return nil, fmt.Errorf("dev: start etcd: %w", err)
	}
	e := &etcd{server: server}
	if err := etcdembed.AwaitReady(ctx, server); err != nil {
		return nil, errors.Join(fmt.Errorf("dev: start etcd: %w", err), e.close())
	}
	e.client = v3client.New(server.Server)
	etcdset.Enable(e.client, etcdset.Dial(etcdClientConfig(nil)))
	return e, nil
}

// url is where etcd listens for clients.
func (e *etcd) url() string { return "unix://" + e.server.Clients[0].Addr().String() }

// close ends the client and the member. Its Close must not run twice.
func (e *etcd) close() error {
	e.closeOnce.Do(func() {
		if e.client != nil {
			e.closeErr = e.client.Close()
			if errors.Is(e.closeErr, context.Canceled) { // what a client without a connection answers
				e.closeErr = nil
			}
		}
		e.server.Close()
	})
	return e.closeErr
}
