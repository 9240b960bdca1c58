package etcdmember_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdmember"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdpick"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const patience = testenv.Patience

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func config(urls ...string) clientv3.Config {
	return clientv3.Config{Endpoints: urls, Logger: zap.NewNop(), DialOptions: etcdpick.DialOptions()}
}

func uses(cli *clientv3.Client, file string, want []string) error {
	want = slices.Sorted(slices.Values(want))
	stored, err := etcdmember.Read(file)
	if got := slices.Sorted(slices.Values(cli.Endpoints())); !slices.Equal(got, want) || !slices.Equal(stored, want) {
		return fmt.Errorf("the client has %v and the file %v (%v), want %v", got, stored, err, want)
	}
	return nil
}

func TestVoterURLs(t *testing.T) {
	got := etcdmember.VoterURLs([]*pb.Member{
		{ClientURLs: []string{"https://127.0.0.1:1", "https://localhost:1", "https://c:1"}},
		{ClientURLs: []string{"https://a:1", "https://a:2"}},
		{ClientURLs: []string{"http://b:1", "https://b:2"}},
		{ClientURLs: []string{"http://plain:1"}},
		{ClientURLs: []string{"https://learner:1"}, IsLearner: true},
		{}, // has not started
	}, []string{"https://a:2", "https://learner:1"})
	if want := []string{"https://a:2", "https://b:2", "https://c:1"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestFile(t *testing.T) {
	golden, err := os.ReadFile("testdata/members-v1.json")
	must(t, err)
	const listed = "[https://10.0.1.5:2379 https://10.0.2.5:2379] <nil>"
	file := filepath.Join(t.TempDir(), "members")
	for text, want := range map[string]string{
		string(golden):                      listed,
		"\ufeff" + string(golden) + " \r\n": listed,
		"\n":                                "[https://seed:1] <nil>",
		`{"version":1,"endpoints":["http://a:1"]}`: "[https://seed:1] <nil>",
		`{"version":2}`:       "needs a newer Redoubt",
		"cluster: shop":       "is not an etcd members file",
		`{"cluster": "shop"}`: "is not an etcd members file",
	} {
		must(t, os.WriteFile(file, []byte(text), 0o600))
		if got := fmt.Sprint(etcdmember.Initial(file, []string{"https://seed:1"})); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

// addLearner starts a new member, and returns its ID and client URL.
func addLearner(t *testing.T, cli *clientv3.Client) (uint64, string) {
	url, peer := "http://"+testenv.FreeAddr(t), "http://"+testenv.FreeAddr(t)
	var list *clientv3.MemberListResponse
	var id uint64
	testenv.Eventually(t, patience, "a learner is added", func(ctx context.Context) (err error) {
		_, refused := cli.MemberAddAsLearner(ctx, []string{peer})
		if list, err = cli.MemberList(ctx); err != nil {
			return err
		}
		if at := slices.IndexFunc(list.Members, (*pb.Member).GetIsLearner); at >= 0 {
			id = list.Members[at].ID
			return nil
		}
		return refused
	})
	var peers []string
	for _, m := range list.Members {
		peers = append(peers, fmt.Sprintf("%x=%s", m.ID, m.PeerURLs[0]))
	}
	p := testenv.Start(t, testenv.Command{Name: "etcd", Path: testenv.Tool(t, "etcd"), Args: []string{
		fmt.Sprintf("--name=%x", id), "--data-dir=" + t.TempDir(), "--listen-client-urls=" + url, "--advertise-client-urls=" + url,
		"--listen-peer-urls=" + peer, "--initial-advertise-peer-urls=" + peer, "--initial-cluster=" + strings.Join(peers, ","),
		"--initial-cluster-state=existing", "--strict-reconfig-check=false",
	}})
	testenv.Eventually(t, patience, "the learner answers", func(ctx context.Context) error {
		must(t, p.Revive()) // it exits if it asks a member that has not applied its addition
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		_, err := cli.Status(ctx, url)
		return err
	})
	return id, url
}

// change repeats a membership change until it succeeds or etcd answers that it is done.
func change(t *testing.T, done string, request func(context.Context) (any, error)) {
	t.Helper()
	testenv.Eventually(t, patience, "a membership change", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		if _, err := request(ctx); err != nil && !strings.HasSuffix(err.Error(), done) {
			return err
		}
		return nil
	})
}

func TestAllMembersAreReplaced(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	etcd := stores.StartEtcd(t, 3, stores.EtcdOptions{Args: []string{"--strict-reconfig-check=false"}})
	file, seed, voters := filepath.Join(t.TempDir(), "new", "members"), etcd.Endpoints()[0], etcd.Endpoints()
	cli, err := etcdmember.Follow(config(seed), file, nil)
	must(t, err)
	var dialing sync.WaitGroup
	defer dialing.Wait()
	defer cli.Close()
	dialing.Go(func() { // for the race detector
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		for tick := time.Tick(10 * time.Millisecond); cli.Ctx().Err() == nil; <-tick {
			_, _ = cli.Status(ended, seed)
		}
	})
	followed := func(context.Context) error { return uses(cli, file, voters) }
	testenv.Eventually(t, patience, "the seed leads to all members", followed)
	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	defer cancel()
	events := cli.Watch(ctx, "key", clientv3.WithRev(1))
	list, err := cli.MemberList(ctx)
	must(t, err)

	for i, old := range etcd.Endpoints() {
		etcd.Kill(i)
		dead := list.Members[slices.IndexFunc(list.Members, func(m *pb.Member) bool { return m.ClientURLs[0] == old })]
		change(t, "member not found", func(ctx context.Context) (any, error) { return cli.MemberRemove(ctx, dead.ID) })
		voters = voters[1:]
		id, url := addLearner(t, cli)

		otherFile := filepath.Join(t.TempDir(), "members")
		other, poll, err := etcdmember.Stepped(config(url, voters[0]), otherFile)
		must(t, err)
		testenv.Eventually(t, patience, "a learner among the seeds is dropped", func(ctx context.Context) error {
			_ = poll(ctx)
			return uses(other, otherFile, voters)
		})
		other.Close()

		change(t, "can only promote a learner member", func(ctx context.Context) (any, error) { return cli.MemberPromote(ctx, id) })
		voters = append(voters, url)
		testenv.Eventually(t, patience, "the new member is in use", followed)
	}

	restarted, err := etcdmember.Follow(config(seed), file, nil)
	must(t, err)
	defer restarted.Close()
	testenv.Eventually(t, patience, "a write after a restart with a dead seed", func(ctx context.Context) error {
		_, err := restarted.Put(ctx, "key", "value")
		return err
	})
	if got := <-events; len(got.Events) == 0 {
		t.Errorf("the watch has ended: %v", got.Err())
	}
}

func TestOnlyTheFileLeadsToAnotherCluster(t *testing.T) {
	t.Parallel()
	own, other := stores.StartEtcd(t, 1, stores.EtcdOptions{}), stores.StartEtcd(t, 1, stores.EtcdOptions{})
	file := filepath.Join(t.TempDir(), "members")
	start := func() (*clientv3.Client, func(context.Context) error) {
		must(t, etcdmember.Write(file, append(own.Endpoints(), "http://"+testenv.FreeAddr(t))))
		cli, poll, err := etcdmember.Stepped(config(other.Endpoints()...), file)
		must(t, err)
		t.Cleanup(func() { cli.Close() })
		return cli, poll
	}
	cli, poll := start()
	await := func(what string, want *stores.Etcd) {
		testenv.Eventually(t, patience, what, func(ctx context.Context) error {
			_ = poll(ctx)
			return uses(cli, file, want.Endpoints())
		})
	}
	other.Stop(0)
	await("the file is used", own)
	other.Cont(0)

	own.Kill(0)
	must(t, poll(t.Context()))
	must(t, uses(cli, file, own.Endpoints()))
	must(t, etcdmember.Write(file, other.Endpoints()))
	await("a running client follows the file", other)

	cli, poll = start()
	await("a new client with a stale file uses the seeds", other)
}

func TestUnreachableAdvertisedURLIsNotUsed(t *testing.T) {
	t.Parallel()
	etcd := stores.StartEtcd(t, 1, stores.EtcdOptions{Args: []string{"--advertise-client-urls=http://" + testenv.FreeAddr(t)}})
	cli, poll, err := etcdmember.Stepped(config(etcd.Endpoints()...), filepath.Join(t.TempDir(), "members"))
	must(t, err)
	defer cli.Close()
	testenv.Eventually(t, patience, "the problem is reported", func(ctx context.Context) error {
		err := poll(ctx)
		if !slices.Equal(cli.Endpoints(), etcd.Endpoints()) {
			t.Fatalf("the client uses %v", cli.Endpoints())
		}
		if !strings.Contains(fmt.Sprint(err), "advertised client URL") {
			return fmt.Errorf("got %v", err)
		}
		return etcdmember.Check(ctx, cli)
	})
}
