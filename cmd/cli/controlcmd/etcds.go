package controlcmd

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

// registerRetry is the pause between attempts to register an etcd cluster of --etcd-cluster.
const registerRetry = 5 * time.Second

// etcdClusters is the value of --etcd-cluster. A variable or a YAML list gives all of them as one text, so each NAME=
// begins another.
type etcdClusters []etcdset.Etcd

func (c *etcdClusters) Type() string { return "stringArray" }

func (c *etcdClusters) String() string {
	var parts []string
	for _, e := range *c {
		parts = append(parts, e.Name+"="+strings.Join(e.Endpoints, ","))
	}
	return strings.Join(parts, ",")
}

func (c *etcdClusters) Set(text string) error {
	var added etcdClusters
	for _, part := range flags.SplitList(text) {
		if name, url, named := strings.Cut(part, "="); named {
			added = append(added, etcdset.Etcd{Name: name, Endpoints: flags.SplitList(url)})
		} else if last := len(added) - 1; last >= 0 {
			added[last].Endpoints = append(added[last].Endpoints, part)
		} else {
			return fmt.Errorf("%q has no name: use NAME=URL,URL", part)
		}
	}
	for _, e := range added {
		if slices.ContainsFunc(*c, func(other etcdset.Etcd) bool { return other.Name == e.Name }) {
			return fmt.Errorf("%s is given twice: list all its members as %s=URL,URL", e.Name, e.Name)
		}
		*c = append(*c, e)
	}
	return nil
}

// check validates names and URLs. main has the URLs of the main etcd.
func (c *etcdClusters) check(main []string) error {
	for _, e := range *c {
		if err := etcdset.Check(e.Name, e.Endpoints, main); err != nil {
			return fmt.Errorf("--etcd-cluster %s: %w", e.Name, err)
		}
	}
	return nil
}

// register returns after one attempt for each etcd cluster, and retries failures until stop is called: the control
// plane must be able to start while one of them is down.
func (c *etcdClusters) register(ctx context.Context, main *clientv3.Client, log *slog.Logger) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var tried, all sync.WaitGroup
	for _, e := range *c {
		var logged string
		try := func() bool {
			attempt, cancel := context.WithTimeout(ctx, 2*connect.ReachTimeout)
			defer cancel()
			err := etcdset.Register(attempt, main, e.Name, e.Endpoints)
			if err == nil {
				log.Info("registered an etcd cluster", "etcd", e.Name)
			} else if ctx.Err() == nil && err.Error() != logged {
				logged = err.Error()
				log.Warn("cannot register an etcd cluster of --etcd-cluster, retrying", "etcd", e.Name, "err", err)
			}
			return err == nil
		}
		tried.Add(1)
		all.Go(func() {
			done := try()
			tried.Done()
			for !done && backoff.Sleep(ctx, registerRetry) == nil {
				done = try()
			}
		})
	}
	tried.Wait()
	return func() {
		cancel()
		all.Wait()
	}
}
