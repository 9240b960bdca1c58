package servers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const aYear = 365 * 24 * time.Hour

// leaveFinalSnapshot deletes a new cluster, and returns the command that shows its snapshot, which is kept for a week.
func (m *machine) leaveFinalSnapshot() string {
	m.says(0, "cluster create old --wait --num-replicas-per-shard 0 --node-memory 256MiB")
	out := m.Run(0, "cluster", "delete", "old", "--wait")
	show := "snapshot show " + regexp.MustCompile(`--snapshot-name (\S+)`).FindStringSubmatch(out)[1]
	m.AwaitOutput(show, "expires")
	return show
}

// askEtcd repeats ask until it succeeds.
func (m *machine) askEtcd(what string, ask func(context.Context, *clientv3.Client) error) {
	etcd, err := member.Dial(m.Dir, m.State().Self.ClientURL())
	must(m.t, err)
	defer etcd.Close()
	testenv.Eventually(m.t, patience, what, func(ctx context.Context) error { return ask(ctx, etcd) })
}

// awaitControlLeader returns the name of the control plane's leader, once that is not the given one.
func (m *machine) awaitControlLeader(not string) (name string) {
	m.askEtcd("the control plane's leader", func(ctx context.Context, etcd *clientv3.Client) error {
		r, err := etcd.Get(ctx, "/redoubt-control/leader/", clientv3.WithFirstCreate()...)
		if err != nil || len(r.Kvs) == 0 || string(r.Kvs[0].Value) == not {
			return errors.Join(err, errors.New("there is no new one"))
		}
		name = string(r.Kvs[0].Value)
		return nil
	})
	return name
}

// issuedCertificates returns the machine's own, and those that the control plane has issued.
func (m *machine) issuedCertificates() map[string]string {
	all := map[string]string{m.Name: m.read(home.PeerCert)}
	m.askEtcd("the certificates", func(ctx context.Context, etcd *clientv3.Client) error {
		o, err := fleet.Open(etcd, fleet.Options{}).Overview(ctx)
		for name, e := range o.Endpoints {
			all[name] = e.TLS.Certificate
		}
		for _, nodes := range o.Assigned {
			for name, a := range nodes {
				all[name] = a.TLS.Certificate + a.Etcd.Certificate
			}
		}
		return err
	})
	return all
}

// connects waits until a new client gets through the cluster's endpoint.
func (a *application) connects(t *testing.T) {
	options := *a.options
	c := redis.NewClient(&options)
	defer c.Close()
	testenv.Eventually(t, patience, "a new client", func(ctx context.Context) error { return c.Ping(ctx).Err() })
}

func TestControlPlaneAYearAhead(t *testing.T) {
	testenv.Exhaustive(t)
	step, s3, program := steps(t), stores.StartVersityGW(t), testenv.Redoubt(t)
	a, b, c := newMachine(t, "a", program), newMachine(t, "b", program), newMachine(t, "c", program)
	all, ahead := map[string]*machine{"a": a, "b": b, "c": c}, cluster.NewClockShifter(t, program).Program(aYear)
	startAfterRefusal := func(m *machine, args []string) {
		m.Install(ahead)
		out := m.Run(2, m.ServerArgs(args)...)
		t.Log(out)
		contains(t, out, "this machine's clock shows", "--ignore-clock")
		m.Install(program)
		m.Start(args...).AwaitReady()
	}
	startAfterRefusal(a, a.InitArgs(s3))
	showFinal, app := a.leaveFinalSnapshot(), a.createShop("--num-replicas-per-shard", "0")
	app.write(a)
	startAfterRefusal(b, a.JoinArgs())
	c.Start(a.JoinArgs()...).AwaitReady()
	a.AwaitServers("Redundant")
	token := regexp.MustCompile(`rdt_\w+`).FindString(a.Run(0, "token", "create", "--role", "read"))

	step("the leader's clock is a year ahead for at least six seconds")
	leader := all[a.awaitControlLeader("")]
	before := leader.issuedCertificates()
	witness, set := a, leader.clockSetter(program)
	if leader == a {
		witness = b
	}
	set(aYear)
	faultEnds := time.After(6 * time.Second) // the length of the fault
	witness.awaitControlLeader(leader.Name)
	api, err := apiclient.New(apiclient.Config{URL: leader.State().APIURL(), Token: wire.Secret(token), CA: []byte(leader.read(home.CA)), Direct: true})
	must(t, err)
	defer api.Close()
	_, err = api.Hosts(t.Context()) // by the machine's own time, the token has expired
	must(t, err)
	<-faultEnds
	set(0)
	t.Log(strings.Join(regexp.MustCompile(`.*clock.*`).FindAllString(leader.Log(), 8), "\n"))
	if !maps.Equal(before, leader.issuedCertificates()) {
		t.Error("certificates were issued")
	}
	app.connects(t)

	step("all machines restart")
	for _, m := range all {
		m.PowerOff()
	}
	for _, m := range all {
		m.Start()
	}
	a.AwaitReady()
	app.write(a)
	app.connects(t)
	a.says(0, showFinal, "available")
}

// With only the bucket against it, the clock is believed, and certificates are issued with future dates.
func TestSoleServerBootsAYearAhead(t *testing.T) {
	testenv.Exhaustive(t)
	step, program := steps(t), testenv.Redoubt(t)
	m := newMachine(t, "a", program)
	m.Start(m.InitArgs(stores.StartVersityGW(t))...).AwaitReady()
	showFinal, app := m.leaveFinalSnapshot(), m.createShop("--num-replicas-per-shard", "0")
	app.write(m)
	boot := func(program string) {
		m.PowerOff()
		m.Install(program)
		m.Start().AwaitReady()
	}

	step("a year ahead")
	boot(cluster.NewClockShifter(t, program).Program(aYear))
	testenv.Eventually(t, patience, "the node's new certificate", func(context.Context) error {
		if log := m.Log(); !strings.Contains(log, "renew node shop") {
			return fmt.Errorf("the log is:\n%s", log)
		}
		return nil
	})

	step("the right time")
	boot(program)
	app.write(m)
	app.connects(t)
	m.says(0, showFinal, "available")
}
