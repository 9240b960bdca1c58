package storeaccess

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/test/iam"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	arn  = "arn:aws:s3:eu-central-1:123456789012:accesspoint/redoubt-hosts"
	role = "arn:aws:iam::123456789012:role/redoubt-hosts-eu-central-1"
)

func point(t *testing.T, store string) Point {
	t.Helper()
	p, err := ParsePoint(arn, role, store)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func reads(policy, host, key string) bool {
	return iam.Allowed(iam.Request{Principal: role, Action: "s3:GetObject", Resource: arn + "/object/" + key, Context: map[string]string{"aws:userid": "AROA1:" + host}}, policy)
}

func TestPolicy(t *testing.T) {
	for store, prefix := range map[string]string{"s3://b": "", "s3://b/a/prod/": "a/prod/"} {
		policy := point(t, store).Policy(Placement{"i-1": {"shop", "*", ""}, "i-12": {"shop2"}, "*": {"shop"}})
		for _, host := range []string{"i-1", "i-12", "i-3"} {
			for cluster, on := range map[string]string{"shop": "i-1", "shop2": "i-12", "other": ""} {
				if got := reads(policy, host, prefix+cluster+"/x"); got != (host == on) {
					t.Errorf("%s: %s reads of %s: %v", store, host, cluster, got)
				}
			}
		}
	}
	for _, bad := range [][3]string{{"hosts", role, "s3://b"}, {arn, "", "s3://b"}, {arn, "*", "s3://b"}, {arn, role, "b"}, {arn, role, "s3://b/p*"}} {
		if _, err := ParsePoint(bad[0], bad[1], bad[2]); err == nil {
			t.Errorf("%q was taken", bad)
		}
	}
}

// The sizes that terraform/README.md names.
func TestWhatFits(t *testing.T) {
	for hosts, nodes := range map[int]int{9: 120, 18: 80} {
		placed := Placement{}
		for n := range nodes {
			host := fmt.Sprintf("i-%017d", n%hosts)
			placed[host] = append(placed[host], fmt.Sprintf("cluster-%04d", n))
		}
		if size := len(point(t, "s3://b/redoubt").Policy(placed)); size > MaxPolicy {
			t.Errorf("%d nodes on %d hosts take %d bytes", nodes, hosts, size)
		}
	}
}

// control answers the SDK's requests in place of S3, without a network.
type control struct {
	mu     sync.Mutex
	policy string
	refuse int // so many requests
}

func (c *control) Do(r *http.Request) (*http.Response, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	w := httptest.NewRecorder()
	var in struct{ Policy string }
	switch {
	case r.Method != http.MethodPut || r.URL.Path != "/v20180820/accesspoint/redoubt-hosts/policy" || r.Header.Get("X-Amz-Account-Id") != "123456789012" ||
		!strings.Contains(r.Header.Get("Authorization"), "/eu-central-1/s3/") || xml.NewDecoder(r.Body).Decode(&in) != nil:
		w.WriteHeader(http.StatusBadRequest)
	case c.refuse > 0:
		c.refuse--
		w.WriteHeader(http.StatusForbidden)
	default:
		c.policy = in.Policy
	}
	return w.Result(), nil
}

func TestAccessFollowsPlacement(t *testing.T) {
	testenv.NeedsPrograms(t)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	f := fleet.Open(stores.StartEtcd(t, 1, stores.EtcdOptions{}).Client(t), fleet.Options{})
	s3 := &control{refuse: 3}
	k := NewKeeper(point(t, "s3://b/prod"), f, aws.Config{
		HTTPClient: s3, BaseEndpoint: aws.String("http://localhost"), Credentials: credentials.NewStaticCredentialsProvider("key", "secret", ""),
	}, slog.New(slog.DiscardHandler), nil)
	run := func(refresh time.Duration) (stop func()) {
		k.refresh, k.retry = refresh, time.Millisecond
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { k.Run(ctx) })
		t.Cleanup(running.Wait)
		return func() { cancel(); running.Wait() }
	}
	apply := func(changes ...fleet.Change) {
		t.Helper()
		if err := f.Apply(t.Context(), nil, changes...); err != nil {
			t.Fatal(err)
		}
	}
	await := func(what string, first, second bool) {
		t.Helper()
		testenv.Eventually(t, testenv.Patience, what, func(context.Context) error {
			s3.mu.Lock()
			defer s3.mu.Unlock()
			if s3.policy == "" || reads(s3.policy, "i-1", "prod/shop/x") != first || reads(s3.policy, "i-2", "prod/shop/x") != second {
				return errors.New("the policy is " + s3.policy)
			}
			return nil
		})
	}
	shop := func(host string, goal fleet.Goal) fleet.Change {
		return fleet.Change{Host: host, Node: "shop-" + host, Assign: &fleet.Assignment{Cluster: "shop", Goal: goal}}
	}

	stop := run(time.Hour)
	apply(shop("i-1", fleet.Run))
	await("a host gets in, though S3 refused at first", true, false)
	apply(shop("i-1", fleet.Stop), shop("i-2", fleet.Run))
	await("both do while the node moves", true, true)
	apply(fleet.Change{Host: "i-1", Node: "shop-i-1"})
	await("the host that it left is out", false, true)
	stop()

	stop = run(10 * time.Millisecond)
	for range 2 { // the first may be the start's doing
		s3.mu.Lock()
		s3.policy = ""
		s3.mu.Unlock()
		await("a policy that somebody took away is back", false, true)
	}
	stop()

	var many []fleet.Change
	for i := range 50 {
		many = append(many, shop(fmt.Sprint("i-10", i), fleet.Run))
	}
	apply(many...)
	if err := k.write(t.Context()); err == nil || !strings.Contains(err.Error(), "fewer and larger hosts") {
		t.Errorf("a policy that is too large: %v", err)
	}
}
