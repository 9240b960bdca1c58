package doctor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdhash"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
)

// downTimeout is how long the members of an additional etcd without a quorum may take to answer.
const downTimeout = 2 * time.Second

// maxEtcdPage bounds what is read of a member's metrics, which are some 200 KiB.
const maxEtcdPage = 8 << 20

// Disk latency is measured over syncSamples writes, one every syncSampleEvery, or for syncSampleLimit at most.
const (
	syncSamples     = 20
	syncSampleEvery = 50 * time.Millisecond
	syncSampleLimit = 3 * time.Second
)

// etcdTarget is one etcd cluster to examine.
type etcdTarget struct {
	client *clientv3.Client
	urls   []string
	shard  int // any that it holds
}

func (e *examination) lookAtMainEtcd(ctx context.Context) health.Etcd {
	t := &e.target
	facts := e.lookAtEtcd(ctx, etcdTarget{client: t.Etcd, urls: t.EtcdURLs}, health.Etcd{Err: t.EtcdErr, Embedded: e.DevDir != "", OfServers: t.Servers != nil})
	if facts.Err != nil && t.EtcdErr == nil && t.EtcdHint != nil {
		facts.Err = fmt.Errorf("%w%s", facts.Err, t.EtcdHint(ctx))
	}
	return facts
}

// examineAdditionalEtcds checks the other etcd clusters that hold shards of this cluster.
func (e *examination) examineAdditionalEtcds(ctx context.Context) {
	for _, etcd := range e.target.Etcds() {
		if etcd.Name == etcdset.Main {
			continue
		}
		e.step("checking etcd %s", etcd.Name)
		patience := 3 * componentTimeout
		if etcd.Error != "" {
			patience = downTimeout
		}
		ctx, cancel := context.WithTimeoutCause(ctx, patience, fmt.Errorf("no answer within %v", patience))
		client, err := etcdset.Client(ctx, e.target.Etcd, etcd.Name)
		facts := e.lookAtEtcd(ctx, etcdTarget{client, etcd.Endpoints, etcd.AnyShard()}, health.Etcd{Err: err, Additional: &etcd, HeadLimit: e.headLimits[etcd.Name]})
		cancel()
		if etcd.Error != "" {
			facts.Err = errors.New(etcd.Error)
		}
		e.found.Etcds = append(e.found.Etcds, facts)
	}
}

// lookAtEtcd completes facts. If they have an error already, it checks only the members' certificates.
func (e *examination) lookAtEtcd(ctx context.Context, t etcdTarget, facts health.Etcd) health.Etcd {
	if facts.Lease = e.LeaseTTL; e.target.PlainEtcd != nil {
		facts.Plain = e.target.PlainEtcd(t.urls)
	}
	if facts.Err != nil {
		e.examineServers(ctx, t.urls...)
		return facts
	}
	members, clocks := make([]health.Member, len(t.urls)), make(health.Clocks, len(t.urls))
	var all sync.WaitGroup
	for i, url := range t.urls {
		all.Go(func() { members[i], clocks[i] = e.lookAtMember(ctx, t.client, url) })
	}
	all.Go(func() { facts.Err = e.askQuorum(ctx, t, &facts) })
	e.examineServers(ctx, t.urls...)
	all.Wait()
	if facts.Err == nil {
		e.measureDisks(ctx, t.client, members)
		facts.Hashes = compareMembers(ctx, t.client, members)
	}
	facts.Members, e.shared.Clocks = members, append(e.shared.Clocks, clocks...)
	return facts
}

// compareMembers compares the data of the members that answer.
func compareMembers(ctx context.Context, etcd *clientv3.Client, members []health.Member) error {
	ctx, cancel := briefly(ctx)
	defer cancel()
	var urls []string
	for _, m := range members {
		if m.Err == nil {
			urls = append(urls, m.URL)
		}
	}
	return etcdhash.Compare(ctx, etcd, urls)
}

// askQuorum fills in what holds for etcd as a whole.
func (e *examination) askQuorum(ctx context.Context, t etcdTarget, facts *health.Etcd) error {
	ctx, cancel := briefly(ctx)
	defer cancel()
	fence := e.target.Shard(t.shard).Fence
	if _, err := fence.State(ctx); err != nil {
		return err
	}
	var concernsErr, spaceErr error
	facts.Concerns, concernsErr = fence.Concerns(ctx)
	facts.Space, spaceErr = fence.Space(ctx)
	facts.Unseen = cmp.Or(concernsErr, spaceErr)
	if list, err := t.client.MemberList(ctx); err == nil {
		for _, m := range list.Members {
			if !m.IsLearner {
				facts.Voters++
			}
		}
	}
	// The election timeout shows only in the shortest lease. This one holds no key and runs out by itself.
	if lease, err := t.client.Grant(ctx, int64(math.Ceil(e.LeaseTTL.Seconds()))); err == nil {
		facts.Granted = time.Duration(lease.TTL) * time.Second
	}
	return nil
}

func (e *examination) lookAtMember(ctx context.Context, etcd *clientv3.Client, url string) (health.Member, health.Clock) {
	ctx, cancel := briefly(ctx)
	defer cancel()
	m := health.Member{URL: url}
	if st, err := etcd.Status(ctx, url); err == nil {
		m.Cluster, m.Version, m.Alarms = st.Header.ClusterId, st.Version, st.Errors
	} else if !errors.Is(err, rpctypes.ErrPermissionDenied) { // which is an answer
		m.Err = cmp.Or(context.Cause(ctx), err)
		return m, health.Clock{}
	}
	page, clock := e.etcdPage(ctx, url, "/debug/vars")
	var vars struct{ Cmdline []string }
	if json.Unmarshal(page, &vars) == nil {
		m.Args = vars.Cmdline
	}
	return m, clock
}

// measureDisks fills in the current sync latency of the members that answer.
func (e *examination) measureDisks(ctx context.Context, etcd *clientv3.Client, members []health.Member) {
	before := e.readMetrics(ctx, members)
	causeSyncs(ctx, etcd)
	for i, after := range e.readMetrics(ctx, members) {
		members[i].Sync = SyncTime(before[i], after)
	}
}

func (e *examination) readMetrics(ctx context.Context, members []health.Member) []string {
	ctx, cancel := briefly(ctx)
	defer cancel()
	pages := make([]string, len(members))
	var all sync.WaitGroup
	for i, m := range members {
		if m.Err == nil {
			all.Go(func() {
				page, _ := e.etcdPage(ctx, m.URL, "/metrics")
				pages[i] = string(page)
			})
		}
	}
	all.Wait()
	return pages
}

// causeSyncs gives an idle etcd something to measure. Every member syncs a lease grant; these leases hold no key and
// expire by themselves.
func causeSyncs(ctx context.Context, etcd *clientv3.Client) {
	ctx, cancel := context.WithTimeout(ctx, syncSampleLimit)
	defer cancel()
	tick := time.NewTicker(syncSampleEvery)
	defer tick.Stop()
	for range syncSamples {
		if _, err := etcd.Grant(ctx, 1); err != nil {
			return // the syncs of other clients still count
		}
		<-tick.C
	}
}

// etcdPage is what a member serves over HTTP on its port for clients; nothing if it does not.
func (e *examination) etcdPage(ctx context.Context, url, path string) ([]byte, health.Clock) {
	clock := health.Clock{Of: url, Asked: time.Now(), Step: time.Second}
	if t := e.target; t.Servers != nil && slices.Contains(t.EtcdURLs, url) { // such a member serves no HTTP there
		page, said := t.Servers.MemberMetrics(ctx, url)
		clock.Answered, clock.Said = time.Now(), said
		return []byte(page), clock
	}
	config, err := e.target.EtcdTLS.Config()
	if err != nil {
		return nil, clock
	}
	transport := &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true, DisableKeepAlives: true}
	if socket, ok := strings.CutPrefix(url, "unix://"); ok {
		url = "http://localhost"
		transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", socket)
		}
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(url, "/")+path, nil)
	if err != nil {
		return nil, clock
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return nil, clock
	}
	defer resp.Body.Close()
	clock.Answered = time.Now()
	clock.Said, _ = http.ParseTime(resp.Header.Get("Date"))
	page, err := io.ReadAll(io.LimitReader(resp.Body, maxEtcdPage))
	if err != nil {
		return nil, clock
	}
	return page, clock
}
