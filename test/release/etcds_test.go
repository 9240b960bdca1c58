package release

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/server/home"
)

// bootEtcd returns a new host with both packages, and the URL of its empty etcd, which uses the installation's CA.
func (in *installation) bootEtcd(t *testing.T, name string) (*serverHost, string) {
	h := in.boot(t, name)
	h.enter(t, "apt-get -qq install ./dist/*.deb")
	dir := home.Dir(in.hosts[0].path(serverDir))
	authority := home.Authority{Cert: read(t, dir.Path(home.CA)), Key: read(t, dir.Path(home.CAKey))}
	ca, err := authority.Parse()
	check(t, err)
	issued, err := ca.Issue(pki.Request{Name: name, Server: true, Client: true, IPs: []net.IP{net.ParseIP(h.address)}}, time.Now())
	check(t, err)
	write(t, h.path("/srv/ca.pem"), authority.Cert)
	write(t, h.path("/srv/host.pem"), string(issued.CertPEM)+string(issued.KeyPEM))
	url := "https://" + h.address + ":2379"
	write(t, h.path("/etc/redoubt-etcd/m.env"), fmt.Sprintf(`ETCD_LISTEN_CLIENT_URLS=%[1]s
ETCD_ADVERTISE_CLIENT_URLS=%[1]s
ETCD_LISTEN_PEER_URLS=http://%[2]s:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://%[2]s:2380
ETCD_INITIAL_CLUSTER=m=http://%[2]s:2380
ETCD_CERT_FILE=/srv/host.pem
ETCD_KEY_FILE=/srv/host.pem
ETCD_TRUSTED_CA_FILE=/srv/ca.pem
ETCD_CLIENT_CERT_AUTH=true
`, url, h.address))
	h.enter(t, "systemctl start "+etcdUnit)
	return h, url
}

// loseSecondEtcd destroys the etcd of one shard of a new cluster.
func (in *installation) loseSecondEtcd(t *testing.T) {
	a := in.hosts[0]
	lost, url := in.bootEtcd(t, "lost")
	a.enter(t, "redoubt etcd add second "+url)
	a.enter(t, "redoubt cluster create events --num-shards 2 --node-memory 512MiB --acl-name orders --wait")
	in.shardsOf["events"] = 2
	defer delete(in.shardsOf, "events")
	ledgers := in.startShardLedgers(t, "events")
	ledgers[1].Verify(t)

	lost.disconnect(t)
	lost.destroy(t)
	in.awaitCondition(t, "EtcdUnavailable")
	ledgers[0].Verify(t)
	empty, url := in.bootEtcd(t, "empty")
	contains(t, in.follow(t, shardedSection, in.all(), "URL", url), "Recovered cluster events", noLoss)
	in.awaitCluster(t, "events")
	for _, l := range ledgers {
		l.Verify(t)
	}

	a.enter(t, "redoubt cluster delete events --wait; redoubt etcd drain second; redoubt etcd remove second")
	empty.destroy(t)
}

// splitBrain recovers shop into another etcd while its servers cannot reach the bucket. Both sides acknowledge writes.
func (in *installation) splitBrain(t *testing.T) {
	const unit, refusal = "redoubt-node@n", "belong to another etcd"
	rival, url := in.bootEtcd(t, "rival")
	write(t, rival.path("/srv/master.key"), read(t, in.home+"/master.key"))
	write(t, rival.path("/etc/redoubt/env"), strings.Join(in.s3.Env(), "\n")+"\n")
	write(t, rival.path("/etc/redoubt/node.yaml"), fmt.Sprintf(`cluster: shop
listen: 127.0.0.1:6379
etcd: %s
etcd-ca: /srv/ca.pem
etcd-cert: /srv/host.pem
etcd-key: /srv/host.pem
store: %s
store-endpoint: %s
store-path-style: true
encryption-key: file:/srv/master.key
encrypt-snapshots: true
`, url, in.s3.URL("prod"), in.s3Endpoint))
	rival.enter(t, "chown redoubt /srv/master.key; chmod 600 /srv/master.key")
	client := application{serverHost: rival}
	client.use(t, "")
	host, primary := in.findNode(t, "shop", "primary")
	in.awaitSealed(t)

	for _, h := range in.hosts {
		in.s3Outages.Store(h.address, true)
	}
	rival.enter(t, "redoubt recover --config /etc/redoubt/node.yaml; systemctl start "+unit, in.s3.Env()...)
	client.do(t, "set diverged yes", "OK")
	rival.enter(t, "redoubt snapshot create --config /etc/redoubt/node.yaml", in.s3.Env()...)
	in.s3Outages.Clear()
	await(t, refusal, host.shell("cat "+serverDir+"/agent/nodes/"+primary+"/log")...)
	in.awaitCondition(t, "NoPrimary")
	host.enter(t, "redoubt status")

	rival.enter(t, "systemctl stop "+unit)
	contains(t, in.follow(t, splitSection, in.all()), "Nothing was changed", "set aside")
	in.app.do(t, "exists diverged", "0")
	rival.enter(t, "systemctl start "+unit)
	await(t, refusal, rival.shell("journalctl --unit "+unit)...)
	rival.destroy(t)
}
