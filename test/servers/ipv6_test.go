package servers

import (
	"context"
	"crypto/tls"
	"net/netip"
	"regexp"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Three servers and their bucket have only IPv6 addresses. Applications use what the commands print, and outlive a server.
func TestIPv6Only(t *testing.T) {
	step := steps(t)
	program := isolate(t)
	if program == "" {
		return
	}
	s := &site{t: t, program: program, dir: t.TempDir(), network: cluster.NewNetwork(t)}
	s.network.IPv6 = true
	s.s3, _ = s.network.StartS3()
	for _, name := range []string{"a", "b", "c"} {
		s.machines = append(s.machines, &machine{s.network.NewMachine(name, program), t})
	}
	a, b, c := s.machines[0], s.machines[1], s.machines[2]
	if addresses := a.Shell("ip -4 address show dev eth0"); addresses != "" {
		t.Fatalf("the machine has IPv4:\n%s", addresses)
	}

	step("addresses are detected, or given as people write them")
	const floating = "fd00:f::1"
	a.Host.TakeAddress(floating)
	a.Start(a.InitArgs(s.s3, "--address", "["+a.Host.Address+"]", "--endpoint-address", "["+floating+"]")...).AwaitReady()
	contains(t, a.Log(), "https://["+floating+"]:8443")
	join, spelledOut := a.JoinArgs(), strings.ToUpper(netip.MustParseAddr(c.Host.Address).StringExpanded())
	b.Start("--join", strings.Trim(join[1], "'"), "--token", join[3], "--address=")
	c.Start("--join", "["+a.Host.Address+"]:2381", "--token", join[3], "--address", spelledOut)
	s.awaitMachines()
	contains(t, a.Run(0, "server", "ls"), " "+a.Host.Address+" ", " "+b.Host.Address+" ", " "+spelledOut+" ")
	contains(t, b.Run(0, "server", "env"), "https://["+floating+"]:8443")
	contains(t, b.Run(0, "server", "set", "--endpoint-address", "["+floating+"]", "--dry-run"), "Nothing restarts.")

	step("a cluster client verifies the endpoint and each node")
	login := a.createShop("--num-shards", "2").options
	contains(t, login.Addr, "["+floating+"]:")
	direct := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: []string{login.Addr}, Username: login.Username, Password: login.Password, TLSConfig: &tls.Config{RootCAs: login.TLSConfig.RootCAs},
	})
	defer direct.Close()
	addToShards(t, direct, 1)

	step("the printed sidecar serves a cluster client at ::1")
	caFile := s.dir + "/shop-ca.pem"
	printed := regexp.MustCompile(`redoubt relay .*`).FindString(a.Run(0, "cluster", "connection", "shop", "--ca-file", caFile))
	testenv.Start(t, s.shell(printed+" --listen '[::1]:6379'"))
	viaSidecar := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{"[::1]:6379"}, Username: login.Username, Password: login.Password})
	defer viaSidecar.Close()
	addToShards(t, viaSidecar, 2)

	step("the bucket takes a snapshot, and doctor reaches everything")
	a.createSnapshot("first")
	a.AwaitOutput("status", "Health: ok")
	contains(t, a.Run(0, "doctor", "--quick"), "0 problems", "whether the master key", "1 unchecked")

	step("a server with a primary fails")
	victim := s.machineOfPrimary()
	victim.PowerOff()
	if victim == a {
		b.Host.TakeAddress(floating)
	}
	addToShards(t, viaSidecar, 3)
	addToShards(t, direct, 4)
}

// machineOfPrimary returns the machine of the first shard's primary.
func (s *site) machineOfPrimary() *machine {
	nodes := s.machines[0].shop().Shards[0].Nodes
	for _, n := range nodes {
		for _, m := range s.machines {
			if n.Role == "primary" && n.Endpoint.Address == m.State().Self.Address {
				return m
			}
		}
	}
	s.t.Fatalf("no machine has the primary of %+v", nodes)
	return nil
}

// addToShards adds the nth member to a set in each shard, and checks that they have all earlier ones.
func addToShards(t *testing.T, c *redis.ClusterClient, n int64) {
	t.Helper()
	for _, key := range orderKeys {
		testenv.Eventually(t, patience, "a write", func(ctx context.Context) error {
			err := c.SAdd(ctx, key, n).Err()
			if err != nil {
				c.ReloadState(ctx)
				return err
			}
			size, err := c.SCard(ctx, key).Result()
			if err == nil && size != n {
				t.Fatalf("%s has %d of %d writes", key, size, n)
			}
			return err
		})
	}
}
