package member

import (
	"context"
	"log/slog"
	"net/url"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"google.golang.org/grpc"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdembed"
)

func TestNoStreamOutlivesTheDatabase(t *testing.T) {
	c := etcdembed.Config(t.TempDir(), slog.New(slog.DiscardHandler))
	c.InitialCluster = c.InitialClusterFromName(c.Name)
	c.ListenPeerUrls, c.ListenClientUrls = nil, []url.URL{{Scheme: "http", Host: "127.0.0.1:0"}}
	var clients clientServers
	c.ServiceRegister = clients.add
	streams := make(chan context.Context, 1)
	c.GRPCAdditionalServerOptions = append(c.GRPCAdditionalServerOptions, grpc.ChainStreamInterceptor(
		func(server any, s grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
			streams <- s.Context()
			return handle(server, s)
		}))
	e, err := embed.StartEtcd(c)
	if err == nil {
		err = etcdembed.AwaitReady(t.Context(), e)
	}
	if err != nil {
		t.Fatal(err)
	}
	cli, err := clientv3.New(clientv3.Config{Endpoints: []string{e.Clients[0].Addr().String()}})
	if err != nil {
		t.Fatal(err)
	}
	defer cli.Close()
	if _, err := clientv3.RetryLeaseClient(cli).LeaseKeepAlive(t.Context(), grpc.WaitForReady(true)); err != nil {
		t.Fatal(err)
	}
	stream := <-streams
	if clients.stop(e); stream.Err() == nil {
		t.Error("a client can still send lease renewals")
	}
}
