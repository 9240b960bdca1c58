package node

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
)

// placeShard decides the shard's etcd cluster, if this is its first node. It must precede every request for the shard.
func (n *Node) placeShard(ctx context.Context) error {
	if !n.cfg.clusterMode() {
		return nil
	}
	name, err := n.shard.PlaceShard(ctx, n.cfg.Shard, n.cfg.ShardEtcd)
	if err != nil {
		return err
	}
	if name != etcdset.Main {
		n.log.Info("the shard's log is in an additional etcd cluster", "etcd", name)
	}
	_, err = n.shard.Client(ctx) // the registration names the etcd
	return err
}

// examineEtcd warns of an etcd that is not as it should be, once.
func examineEtcd(ctx context.Context, shard *etcdfence.Shard, log *slog.Logger) error {
	concerns, err := shard.Concerns(ctx)
	if err != nil && ctx.Err() == nil {
		log.Debug("etcd was not examined", "err", err)
	}
	for _, c := range concerns {
		log.Warn(c)
	}
	return nil
}

// infoSpace writes how full etcd's database is.
func infoSpace(field infoField, p *leadership) {
	space, left := p.term.Space()
	state := "ok"
	switch {
	case space.Full:
		state = "full"
	case left == 0:
		state = "refusing"
	case space.Short():
		state = "short"
	}
	field("etcd_space", state)
	field("etcd_space_used_bytes", space.InUse)
	field("etcd_space_quota_bytes", space.Quota)
	if do := space.Remedy(); do != "" {
		field("etcd_space_do", do)
	}
}

// judgeSpace refuses writes of so many bytes that might take etcd to its quota: from there on the log
// could be neither trimmed nor led by another node. left is what the log may still grow by.
func judgeSpace(space etcdfence.Space, left, bytes int64) error {
	switch {
	case space.Full:
		return command.Error(fmt.Sprintf("LOGFULL etcd has reached its quota of %d bytes and refuses writes; reads continue; %s", space.Quota, space.Remedy()))
	case bytes > left:
		return command.Error(strings.TrimSuffix(fmt.Sprintf("LOGFULL etcd's database has %d bytes of at most %d, and the rest is reserved for trimming the log; reads continue, and writes resume automatically when there is room; %s",
			space.InUse, space.Quota, space.Remedy()), "; "))
	}
	return nil
}
