//go:build kube

package helm

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/internal/test/stores"
)

// TestLifeOfARelease does what docs/operating/kubernetes.md describes, while clients write through the Service.
func TestLifeOfARelease(t *testing.T) {
	s3 := stores.StartVersityGW(t)
	r := &release{kubelet: &kubelet{t: t, plane: startPlane(t), host: newHost(t, objects{}), pods: map[string]*placed{}}}
	r.values = slices.Concat(least, []string{valuesFor(s3), "--set=etcd.storageClass=zonal,drainSeconds=2"})
	t.Log(r.run("kubectl", "version"), r.run("helm", "version", "--short"))
	checkManifests(t, r.kubelet)
	r.plane.create(inNamespace+"/secrets", `{"metadata": {"name": "s3"}, "stringData": {"AWS_ACCESS_KEY_ID": %q, "AWS_SECRET_ACCESS_KEY": %q}}`, s3.AccessKey, s3.SecretKey)

	r.install()
	r.underLoad("drain", r.drain)
	r.underLoad("bad upgrades", r.upgradeBadly)
	r.underLoad("upgrade", r.upgrade)
	r.underLoad("upgrade without member 0", r.upgradeWithoutMember)
	r.underLoad("a member's new volume", r.replaceMember)

	r.run("helm", "uninstall", "shop")
	r.until("all pods to end", func() bool { return len(r.plane.list("Pod")) == 0 })
	r.set("nodes=3")
	r.settle()
	r.underLoad("installed again", func() {})
}

// release is "shop", with what its clients were promised.
type release struct {
	*kubelet
	values       []string
	acknowledged []any
}

func (r *release) upgradeArgs(set string) []string {
	return slices.Concat([]string{"upgrade", "--install", "shop", chart}, r.values, []string{"--set", set})
}

// set installs or upgrades with more values, which stay.
func (r *release) set(values string) string {
	out := r.run("helm", r.upgradeArgs(values)...)
	r.values = append(r.values, "--set", values)
	return out
}

func (r *release) settle() {
	r.run("kubectl", "rollout", "status", "statefulset/shop-redoubt-etcd")
	r.run("kubectl", "rollout", "status", "deployment/shop-redoubt")
	r.until("six ready pods", func() bool {
		return len(r.pods) == 6 && len(r.serving("node")) == 3 && len(r.serving("etcd")) == 3 && len(*r.endpoints.Load()) == 3
	})
}

func (r *release) checkZones() {
	for _, component := range []string{"node", "etcd"} {
		zones := map[string]int{}
		for _, p := range r.serving(component) {
			zones[p.Spec.NodeName[:1]]++
		}
		if len(zones) != 3 {
			r.t.Fatalf("pods of %s by zone: %v", component, zones)
		}
	}
}

// install begins with a zone too few. The first has the most room, and would get the most pods.
func (r *release) install() {
	r.plane.addZone("a", 8)
	r.plane.addZone("b", 1)
	r.set("nodes=0")
	r.until("two members", func() bool { return len(r.serving("etcd")) >= 2 })
	if len(r.pods) != 2 {
		r.t.Fatalf("%d members in two zones", len(r.pods))
	}
	r.plane.addZone("c", 1)
	r.until("the third member", func() bool { return len(r.serving("etcd")) == 3 })
	r.t.Log(r.set("nodes=3"))
	r.settle()
	r.checkZones()
	status, err := r.host.exec(r.serving("node")[0], "redoubt", "status")
	must(r.t, err)
	r.t.Log(status)
}

// drain empties the primary's whole zone. Its member of etcd has nowhere to go, so no other may.
func (r *release) drain() {
	info, err := r.client().Info(r.t.Context(), "redoubt").Result()
	must(r.t, err)
	primary := regexp.MustCompile(`node_id:(\S+)`).FindStringSubmatch(info)[1]
	zone := "--selector=" + zoneLabel + "=" + r.pods[primary].Spec.NodeName[:1]
	r.run("kubectl", "drain", zone, "--delete-emptydir-data")
	r.until("a node in another zone", func() bool {
		return r.pods[primary] == nil && len(r.serving("node")) == 3 && len(r.serving("etcd")) == 2
	})
	member := r.serving("etcd")[0].Metadata.Name
	err = r.plane.call("POST", inNamespace+"/pods/"+member+"/eviction", `{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "`+member+`"}}`, nil)
	if err == nil || !strings.Contains(err.Error(), "disruption budget") {
		r.t.Fatalf("evicting a second member: %v", err)
	}
	r.run("kubectl", "uncordon", zone)
	r.settle()
}

func (r *release) upgradeBadly() {
	if out, ok := r.try("helm", r.upgradeArgs("cluster=other")...); ok || !strings.Contains(out, "is a different dataset") {
		r.t.Fatalf("an upgrade to another cluster: %s", out)
	}
	before := r.count
	r.run("helm", r.upgradeArgs("config.no-such-flag=1")...)
	r.until("a node that cannot start", func() bool {
		for _, p := range r.pods {
			if strings.Contains(p.Log(), "no-such-flag") {
				return true
			}
		}
		return false
	})
	r.run("helm", "rollback", "shop")
	r.settle()
	if r.count != before+1 {
		r.t.Fatalf("a mistake in config has cost %d running pods", r.count-before-1)
	}
}

func (r *release) upgrade() {
	before := r.count
	// An uninstall ends etcd too, so its primary cannot hand over and the lease is waited for.
	r.set("image.tag=1.1.0,config.lease-ttl=15s")
	r.settle()
	r.checkZones()
	if r.count != before+6 {
		r.t.Fatalf("%d pods were started, want 6", r.count-before)
	}
}

// upgradeWithoutMember changes etcd's pods while member 0 is down. None may restart until it is back.
func (r *release) upgradeWithoutMember() {
	const down, members = "shop-redoubt-etcd-0", "statefulset/shop-redoubt-etcd"
	before := r.count
	r.pods[down].Kill()
	r.until("member 0 to be reported down", func() bool { return r.pods[down].isReady == "False" })
	notes := r.set("etcd.imageTag=1.2.0")
	generation := r.run("kubectl", "get", members, "-o=jsonpath={.metadata.generation}")
	r.run("kubectl", "wait", members, "--for=jsonpath={.status.observedGeneration}="+generation)
	for _, pod := range r.plane.list("Pod") {
		if pod.Metadata.DeletionTimestamp != "" || r.count != before {
			r.t.Fatalf("a member is restarted while member 0 is down")
		}
	}
	if !strings.Contains(notes, "etcd was not restarted") {
		r.t.Errorf("the upgrade gives no warning:\n%s", notes)
	}
	r.pods[down].Restart()
	r.until("member 0 to be back", func() bool { return len(r.serving("etcd")) == 3 })
	r.set("etcd.imageTag=1.2.0")
	r.settle()
	if r.count != before+3 {
		r.t.Fatalf("%d pods were started, want 3", r.count-before)
	}
}

func (r *release) replaceMember() {
	const lost = "shop-redoubt-etcd-2"
	r.pods[lost].Kill()
	must(r.t, os.RemoveAll(r.host.volume(lost, "data")))
	// etcd takes no change of members for some seconds after one has connected.
	member := func(args ...string) (out string) {
		r.until("etcdctl member "+args[0], func() bool {
			var err error
			out, err = r.host.exec(r.pods["shop-redoubt-etcd-0"].pod, "etcdctl", append([]string{"member"}, args...)...)
			return err == nil
		})
		return out
	}
	r.set("etcd.clusterState=existing")
	member("remove", regexp.MustCompile(`(\w+), started, ` + lost).FindStringSubmatch(member("list"))[1])
	member("add", lost, "--peer-urls=https://"+r.host.addr(lost, "peer"))
	r.run("kubectl", "delete", "pvc/data-"+lost, "pod/"+lost)
	r.settle()
}

// client connects through the primary's Service, and repeats no command.
func (r *release) client() *redis.Client {
	c := redis.NewClient(&redis.Options{
		Password: r.host.secret("shop-redoubt-auth")["password"], Protocol: 2, MaxRetries: -1, ReadTimeout: patience,
		Dialer: func(ctx context.Context, _, _ string) (net.Conn, error) {
			addrs := *r.endpoints.Load()
			if len(addrs) == 0 {
				return nil, errors.New("the Service has no endpoints")
			}
			return new(net.Dialer).DialContext(ctx, "tcp", addrs[rand.N(len(addrs))])
		},
	})
	r.t.Cleanup(func() { c.Close() })
	return c
}

// underLoad runs a step while four clients write, and then looks for all that was ever acknowledged.
func (r *release) underLoad(name string, step func()) {
	var (
		writers sync.WaitGroup
		mu      sync.Mutex
		failed  []error
		longest time.Duration
	)
	ctx, before, reader := r.t.Context(), len(r.acknowledged), r.client()
	writing, stop := context.WithCancel(ctx)
	defer stop()
	r.t.Cleanup(writers.Wait) // after the clients are closed, should the step fail
	for w := range 4 {
		client := r.client()
		writers.Go(func() {
			pace := time.NewTicker(50 * time.Millisecond)
			defer pace.Stop()
			for i, last := 0, time.Now(); writing.Err() == nil; i++ {
				<-pace.C
				value := fmt.Sprint(name, w, i)
				err := client.SAdd(ctx, "written", value).Err()
				mu.Lock()
				if err != nil {
					failed = append(failed, err)
				} else {
					r.acknowledged = append(r.acknowledged, value)
					longest, last = max(longest, time.Since(last)), time.Now()
				}
				mu.Unlock()
			}
		})
	}
	step()
	stop()
	writers.Wait()
	found, err := reader.SMIsMember(ctx, "written", r.acknowledged...).Result()
	must(r.t, err)
	if i := slices.Index(found, false); i >= 0 {
		r.t.Fatalf("%s: %q was acknowledged and is lost", name, r.acknowledged[i])
	}
	// Each client may be connected through each of three pods when that ends.
	if len(failed) > 4*3 {
		r.t.Errorf("%s: %d writes failed", name, len(failed))
	}
	r.t.Logf("%s: %d writes acknowledged, none lost, longest pause %v, errors %v", name, len(r.acknowledged)-before, longest.Round(time.Millisecond), failed)
}
