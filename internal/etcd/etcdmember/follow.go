package etcdmember

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/sys/cadence"
)

const (
	pollEvery = time.Second
	// askTimeout is short enough for a command with a stale file to reach the seeds before it gives up.
	askTimeout = 1500 * time.Millisecond
)

// Follow is NewClient for a client that follows the member list until it is closed. cfg.Endpoints are the seeds.
// It does not wait for a connection. log may be nil.
func Follow(cfg clientv3.Config, file string, log *slog.Logger) (*clientv3.Client, error) {
	f, err := newFollower(cfg, file, log)
	if err != nil {
		return nil, err
	}
	f.following.Go(func() {
		for ctx := f.cli.Ctx(); ctx.Err() == nil; _ = cadence.Sleep(ctx, pollEvery) {
			if !f.confirmed() {
				f.report(ctx, f.poll(ctx))
			}
		}
	})
	return f.cli, nil
}

// Initial returns the URLs that Follow starts with.
func Initial(file string, seeds []string) ([]string, error) {
	if len(seeds) == 0 {
		return nil, errors.New("no etcd URL is configured")
	}
	stored, err := Read(file)
	if stored = sameScheme(stored, seeds[0]); len(stored) > 0 {
		return stored, nil
	}
	return seeds, err
}

type follower struct {
	*attachment
	cli   *clientv3.Client
	file  string
	seeds []string
	log   *slog.Logger

	cluster uint64      // the ID of the last one reached; 0: none
	problem string      // the last one logged
	listed  bool        // the last poll has read the list
	seen    os.FileInfo // of the file; may be nil
}

func newFollower(cfg clientv3.Config, file string, log *slog.Logger) (f *follower, err error) {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	f = &follower{file: file, seeds: cfg.Endpoints, log: log}
	if cfg.Endpoints, err = Initial(file, f.seeds); err != nil {
		return nil, err
	}
	f.cli, f.attachment, err = newClient(cfg)
	return f, err
}

// confirmed reports whether the last poll has succeeded, and its file has been confirmed since the previous call.
func (f *follower) confirmed() bool {
	was := f.seen
	f.seen, _ = os.Stat(f.file) // poll reports an error
	if !f.listed || f.problem != "" || was == nil || f.seen == nil || was.ModTime().Equal(f.seen.ModTime()) {
		return false
	}
	stored, _ := Read(f.file)
	return slices.Equal(stored, slices.Sorted(slices.Values(f.cli.Endpoints())))
}

// poll brings the client and the file up to date. An unavailable etcd is not an error: the client's users report that.
func (f *follower) poll(ctx context.Context) error {
	inUse := f.cli.Endpoints()
	list := f.list(ctx, inUse)
	if f.listed = list != nil; !f.listed {
		return nil
	}
	f.cluster = list.Header.ClusterId
	urls := voterURLs(list.Members, inUse)
	if !slices.Equal(urls, slices.Sorted(slices.Values(inUse))) {
		// Behind a proxy or NAT, the advertised URLs lead nowhere.
		if f.ask(ctx, urls, f.cluster) == nil {
			return fmt.Errorf("no member answers at its advertised client URL (%s)", strings.Join(urls, ", "))
		}
		f.cli.SetEndpoints(urls...)
		f.log.Info("etcd's members have changed", "etcd", strings.Join(urls, ","))
	}
	// Another process may prefer other URLs of the same members.
	stored, err := Read(f.file)
	if err != nil || len(sameScheme(stored, urls[0])) > 0 && slices.Equal(stored, voterURLs(list.Members, stored)) {
		return err
	}
	if err := Write(f.file, urls); err != nil {
		if cause := errors.Unwrap(err); cause != nil {
			err = cause // without the name of the temporary file, which differs each time
		}
		return fmt.Errorf("write %s: %w", f.file, err)
	}
	return nil
}

// list returns the member list, or nil if no member has a quorum.
func (f *follower) list(ctx context.Context, inUse []string) *pb.MemberListResponse {
	soon, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if list, err := f.cli.MemberList(soon); err == nil {
		if f.cluster == 0 || f.cluster == list.Header.ClusterId {
			return (*pb.MemberListResponse)(list)
		}
		// Either etcd was rebuilt, or another cluster has taken a dead member's address.
		if known := f.ask(ctx, inUse, f.cluster); known != nil {
			return known
		}
		return (*pb.MemberListResponse)(list)
	}
	stored, _ := Read(f.file) // poll reports the error
	if list := f.ask(ctx, without(sameScheme(stored, inUse[0]), inUse), 0); list != nil {
		return list
	}
	return f.ask(ctx, without(f.seeds, inUse), f.cluster)
}

// ask returns the first member list that one of the URLs gives for a cluster (0: any), or nil.
func (f *follower) ask(ctx context.Context, urls []string, cluster uint64) (first *pb.MemberListResponse) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var all sync.WaitGroup
	var once sync.Once
	for _, url := range urls {
		all.Go(func() {
			conn, err := f.fixed.Dial(url)
			if err != nil {
				return
			}
			defer conn.Close()
			list, err := pb.NewClusterClient(conn).MemberList(ctx, &pb.MemberListRequest{Linearizable: true})
			if err == nil && (cluster == 0 || cluster == list.Header.ClusterId) {
				once.Do(func() { first = list })
				cancel()
			}
		})
	}
	all.Wait()
	return first
}

// report logs a problem once for as long as it lasts.
func (f *follower) report(ctx context.Context, err error) {
	switch {
	case err == nil:
		f.problem = ""
	case err.Error() != f.problem && ctx.Err() == nil:
		f.problem = err.Error()
		f.log.Warn("cannot keep the list of etcd's members current", "err", err)
	}
}
