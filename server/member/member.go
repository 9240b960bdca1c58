// Package member runs a server's etcd member and maintains its database.
//
// Only [Found] creates an etcd cluster. [Run] resumes a member or joins an existing cluster, so a lost data directory
// never turns into an empty etcd by itself.
package member

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdembed"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
)

// HasData reports whether the directory has a member's raft log.
func HasData(dir home.Dir) (bool, error) {
	files, err := os.ReadDir(dir.Path(home.EtcdMember, "wal"))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return slices.ContainsFunc(files, func(f fs.DirEntry) bool { return strings.HasSuffix(f.Name(), ".wal") }), err
}

func urls(text string) []url.URL {
	return []url.URL{{Scheme: "https", Host: strings.TrimPrefix(text, "https://")}}
}

// config is that of a member that does not listen.
func config(path string, self roster.Machine, log *slog.Logger) *embed.Config {
	c := etcdembed.Config(path, log)
	c.Name, c.InitialCluster = self.Name, self.Name+"="+self.RaftURL()
	c.AdvertisePeerUrls, c.AdvertiseClientUrls = urls(self.RaftURL()), urls(self.ClientURL())
	c.ListenPeerUrls, c.ListenClientUrls = nil, nil
	c.MaxLearners = roster.MaxLearners
	return c
}

// Found creates the data of a new etcd whose only member is self, and sets earlier data aside. It opens no port, so no
// client sees that etcd before it has v's roster and requires authentication.
func Found(ctx context.Context, dir home.Dir, self roster.Machine, v roster.View, log *slog.Logger) (roster.Member, error) {
	c := config(dir.Path(home.EtcdNew), self, log)
	c.InitialClusterToken = rand.Text() // gives it a new cluster ID
	if err := os.RemoveAll(c.Dir); err != nil {
		return roster.Member{}, err
	}
	e, err := etcdembed.Start(c)
	if err != nil {
		return roster.Member{}, fmt.Errorf("create etcd: %w", err)
	}
	founder := roster.Member{ID: uint64(e.Server.MemberID()), RaftURL: self.RaftURL(), Started: true}
	if err = etcdembed.AwaitReady(ctx, e); err == nil {
		cli := v3client.New(e.Server)
		err = roster.Seed(ctx, cli, v)
		_ = cli.Close() // it has no connection
	}
	e.Close()
	if err != nil {
		return founder, fmt.Errorf("create etcd: %w", err)
	}
	if err := SetAside(dir, log); err != nil {
		return founder, err
	}
	if err := moveData(c.Dir, dir.Path(home.Etcd)); err != nil {
		return founder, err
	}
	return founder, os.RemoveAll(c.Dir)
}

// Run runs the member until ctx ends. Without data, it needs join, and starts as a learner of the saved view.
func Run(ctx context.Context, dir home.Dir, join bool, log *slog.Logger) error {
	s, err := dir.Load()
	if err != nil {
		return err
	}
	watched := slog.New(truncationWatch{log.Handler(), dir})
	c := config(dir.Path(home.Etcd), s.Self, watched)
	etcdembed.LogWarnings(ctx, c, watched)
	c.ClusterState = embed.ClusterStateFlagExisting
	for _, m := range s.View.Members {
		if join && m.RaftURL != s.Self.RaftURL() {
			c.InitialCluster += fmt.Sprintf(",%x=%s", m.ID, m.RaftURL)
		}
	}
	c.ListenPeerUrls, c.ListenClientUrls = c.AdvertisePeerUrls, c.AdvertiseClientUrls
	// Unless HTTP has a port of its own, etcd serves gRPC through net/http, where load can starve watches.
	c.ListenClientHttpUrls = urls("127.0.0.1:0")
	files := func(cert, ca string) transport.TLSInfo {
		return transport.TLSInfo{CertFile: dir.Path(cert), KeyFile: dir.Path(cert), TrustedCAFile: dir.Path(ca), ClientCertAuth: true}
	}
	c.ClientTLSInfo, c.PeerTLSInfo = files(home.ServerCert, home.CA), files(home.PeerCert, home.PeerCA)
	// A machine with several addresses may connect from another one. Only servers have certificates of this CA.
	c.PeerTLSInfo.SkipClientSANVerify = true
	c.QuotaBackendBytes = cmp.Or(int64(s.Settings.EtcdQuota), c.QuotaBackendBytes)
	// The control plane compacts sooner. This covers the time when none runs.
	c.AutoCompactionMode, c.AutoCompactionRetention = embed.CompactorModePeriodic, "10s"
	var clients clientServers
	c.ServiceRegister = clients.add
	e, err := etcdembed.Start(c)
	if err != nil {
		return fmt.Errorf("start etcd: %w", err)
	}
	defer serveMetrics(ctx, dir.Path(metricsSocket), prometheus.GathererFunc(allMetrics), log)()
	defer serveMetrics(ctx, dir.Path(vitalsSocket), selectMetrics(SyncDuration, HasLeader), log)()
	for routes := newRoutes(e.Server); ctx.Err() == nil; {
		select {
		case err := <-e.Err():
			return fmt.Errorf("etcd: %w", err)
		case <-e.Server.StopNotify():
			return errors.New("the etcd member has stopped, or was removed")
		case <-time.After(time.Second):
			if !routes.needed() {
				continue
			}
			if s, err := dir.Load(); err == nil {
				routes.follow(s.View)
			}
		case <-ctx.Done():
		}
	}
	clients.stop(e)
	return nil
}
