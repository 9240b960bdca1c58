package importer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/data/leftout"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

// discoverEvery is how soon a failover in a source cluster is noticed.
const discoverEvery = time.Second

var errPrimariesChanged = errors.New("the primaries of the source cluster have changed")

// openSources opens the given sources. A single one that belongs to a cluster with other shards stands for all its primaries.
func (a *attempt) openSources(ctx context.Context) error {
	if a.discovered == nil {
		if err := a.openEach(ctx, a.Sources); err != nil {
			return err
		}
		first := a.sources[0]
		if len(a.sources) > 1 || !first.layout.hasOtherShards() {
			return checkShards(a.sources)
		}
		first.conn.Close()
		a.sources, a.discovered = nil, &directory{seed: first.Server}
	}
	primaries, err := a.discovered.primaries(ctx)
	if err != nil {
		return atSource(a.discovered.seed, err)
	}
	if err := a.openEach(ctx, primaries); err != nil {
		if _, unreachable := errors.AsType[*net.OpError](err); unreachable {
			err = fmt.Errorf("%w (the source cluster announces this address; if it is wrong, give one source for each shard)", err)
		}
		return err
	}
	if len(primaries) == 0 || checkShards(a.sources) != nil || slices.ContainsFunc(a.sources, func(s *source) bool { return s.info["role"] != "master" }) {
		return errors.New("the nodes of the source cluster disagree about its primaries and their slots")
	}
	return nil
}

func (a *attempt) openEach(ctx context.Context, servers []Server) error {
	for _, server := range servers {
		s, err := openSource(ctx, server)
		if err != nil {
			return atSource(server, err)
		}
		if a.SkipUnsupported {
			s.left = new(leftout.List)
		}
		a.sources = append(a.sources, s)
	}
	return nil
}

// watchPrimaries ends the attempt after a failover in the source cluster. The next one resumes from the new primary.
func (a *attempt) watchPrimaries(ctx context.Context) error {
	for {
		if err := backoff.Sleep(ctx, discoverEvery); err != nil {
			return err
		}
		now, err := a.discovered.primaries(ctx)
		if err == nil && !slices.EqualFunc(now, a.sources, func(p Server, s *source) bool { return p.Address == s.Address }) {
			return errPrimariesChanged
		}
	}
}
