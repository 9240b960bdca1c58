package etcdfence

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// BenchmarkAcrossZones appends to three members that are a millisecond apart, from the zone of one of them.
func BenchmarkAcrossZones(b *testing.B) {
	members := stores.StartEtcd(b, 3, stores.EtcdOptions{PeerLinks: true})
	apart := func(p *testenv.Proxy) *testenv.Proxy {
		p.Delay(testenv.Up, time.Millisecond)
		p.Delay(testenv.Down, time.Millisecond)
		return p
	}
	for _, p := range members.PeerLinks() {
		apart(p)
	}
	for i, zone := range []string{"leader", "follower"} {
		endpoints, own := members.Endpoints(), (members.Leader()+i)%3
		for m, url := range endpoints {
			if m != own {
				endpoints[m] = "http://" + apart(testenv.NewProxy(b, url[len("http://"):])).Addr()
			}
		}
		for how, cli := range map[string]*clientv3.Client{"in turn": members.Client(b, endpoints...), "quickest": dialMembers(b, endpoints...)} {
			b.Run(zone+"/"+how, func(b *testing.B) {
				env := newEnvWith(b, cli)
				term := env.campaign(env.init(Sealed{}), "a", wal.Position{})
				payload := incompressible(256)
				for b.Loop() {
					env.ok(term.Append(b.Context(), next(term, payload)))
				}
				env.ok(term.Close())
			})
		}
	}
}
