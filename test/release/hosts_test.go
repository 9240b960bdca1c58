package release

import (
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9/logging"

	"github.com/redoubtdb/redoubt/test/testenv"
)

var threeHosts = flag.Bool("hosts", false, "run TestThreeHosts; needs root and a new network namespace")

const noLoss = "No acknowledged write was lost."

var printedURL = regexp.MustCompile(`rediss://[^\s'"]+`)

// TestThreeHosts takes four installations through their lives with the commands of the README and the manual, while
// applications write.
func TestThreeHosts(t *testing.T) {
	if !*threeHosts {
		t.Skip("run make test-hosts")
	}
	logging.Disable()
	createBridge(t)
	t.Run("readme", func(t *testing.T) {
		in := newInstallation(t)
		in.installByReadme(t)
		in.take(t, []step{{"outlive", in.outliveEachHost}, {"patch", in.patch}})
	})
	t.Run("manual", func(t *testing.T) {
		in := newInstallation(t)
		in.install(t)
		in.take(t, []step{
			{"operate", in.operate}, {"undo", in.undo}, {"shards", in.loseSecondEtcd}, {"split", in.splitBrain}, {"quorum", in.loseQuorum},
			{"full", in.fillEtcd}, {"keys", in.revokeAccessKeys}, {"rotate", in.rotate}, {"backup", in.restoreEtcd},
			{"snapshot", in.damageSnapshot}, {"segment", in.loseSegment}, {"master", in.loseMasterKey}, {"address", in.changeAddress},
			{"upgrade", in.upgrade}, {"recover", in.loseEtcd}, {"rebuild", in.loseAllHosts}, {"partition", in.partition},
			{"renew", in.renew}, {"replace", in.replaceAll},
		})
	})
	t.Run("aws", func(t *testing.T) {
		c := newCloud(t)
		c.found(t)
		c.take(t, []step{
			{"replace", c.replaceInstances}, {"reboot", c.rebootWithoutSSM}, {"volume", c.loseFoundersVolume},
			{"upgrade", c.upgradePackage}, {"rebuild", c.loseAllVolumes},
		})
	})
	t.Run("previous", func(t *testing.T) {
		in := newInstallation(t)
		in.upgradePrevious(t)
		in.take(t, []step{{"keys", in.revokeAccessKeys}, {"rotate", in.rotate}, {"rebuild", in.loseAllHosts}})
	})
}

// A step starts and ends with a healthy installation, so -run can select any.
type step struct {
	name string
	run  func(*testing.T)
}

func (in *installation) take(t *testing.T, steps []step) {
	in.awaitHealthy(t)
	for _, s := range steps {
		if !t.Run(s.name, func(t *testing.T) {
			s.run(t)
			in.awaitHealthy(t)
			if in.shardsOf["orders"] > 0 {
				in.hosts[0].enter(t, `eval "$(redoubt server env)"; terraform plan -detailed-exitcode`)
			}
		}) {
			return
		}
	}
}

func (in *installation) all() prompts {
	return prompts{"a": in.hosts[0], "b": in.hosts[1], "c": in.hosts[2]}
}

func (in *installation) install(t *testing.T) {
	in.publish(t, "1.9.10", "deb provider")
	write(t, in.home+"/.terraformrc", terraformSettings(t, "/root/"+in.version))
	write(t, in.home+"/main.tf", read(t, "testdata/main.tf"))
	in.shardsOf["orders"] = 2
	printed := in.follow(t, installSection, in.all())
	in.hosts[0].enter(t, "cp "+serverDir+"/master.key .; redoubt cluster connection shop")
	in.follow(t, terraformSection, in.all())
	in.startApplications(t, printedURL.FindString(printed))
}

// installByReadme has no shared name, so the application runs the sidecar that is printed. Each etcd has its own mount.
func (in *installation) installByReadme(t *testing.T) {
	in.publish(t, "1.10.0", "deb")
	installPackage := pageCommands(t, installSection)[0].line
	for _, h := range in.hosts {
		h.enter(t, installPackage)
		h.enter(t, "mkdir -p /srv/disk "+serverDir+"/etcd; echo /srv/disk "+serverDir+"/etcd none bind >>/etc/fstab; mount --all")
	}
	printed := in.follow(t, readmeSection, in.all())
	checkInstallOutput(t, printed)
	login, err := url.Parse(printedURL.FindString(printed))
	check(t, err)
	in.login = login.User
	in.hosts[0].enter(t, "redoubt cluster connection shop")
	in.app.enter(t, installPackage)
	in.app.enter(t, "systemd-run --same-dir "+regexp.MustCompile(`redoubt relay .*`).FindString(printed))
	in.app.use(t, "-u 'redis://"+login.User.String()+"@127.0.0.1:6379'")
}

func (in *installation) outliveEachHost(t *testing.T) {
	for _, h := range in.hosts {
		h.disconnect(t)
		in.app.write(t)
		h.connect(t)
		in.awaitHealthy(t)
	}
}

// upgradePrevious installs the previous release, upgrades it, rolls the cluster back and forward, and finalizes.
func (in *installation) upgradePrevious(t *testing.T) {
	const previous = "1.9.10"
	in.publishPrevious(t, previous)
	a, printed := in.hosts[0], in.follow(t, installSection, in.all())
	a.enter(t, "cp "+serverDir+"/master.key .")
	write(t, in.home+"/shop-ca.pem", in.awaitCluster(t, "shop").CACertificate)
	in.startApplications(t, printedURL.FindString(printed))
	in.awaitHealthy(t)
	in.upgrade(t)
	in.awaitHealthy(t)

	current := in.version
	a.enter(t, upgradeCommand(t, "rollback"))
	in.version = previous
	in.awaitCluster(t, "shop")
	in.verifyWrites(t)
	in.version = current
	a.enter(t, "redoubt cluster update shop --wait --engine-version v"+current)
	await(t, "", a.shell(upgradeCommand(t, "finalize"))...)
}

// partition cuts off a host that has a primary.
func (in *installation) partition(t *testing.T) {
	cut, _ := in.findNode(t, "orders", "primary")
	other := in.hosts[(slices.Index(in.hosts, cut)+1)%3]
	cut.disconnect(t)
	in.verifyWrites(t)
	awaitJSON(t, other, "server ls", func(l serverList) bool { return len(l.Servers) == 3 && !l.Redundant })
	contains(t, other.enter(t, "redoubt etcd ls"), "unhealthy", cut.address)
	contains(t, other.enter(t, "! redoubt server restart"), "quorum")
	cut.connect(t)
}

// replaceAll destroys each host in turn. The second one's successor takes its name.
func (in *installation) replaceAll(t *testing.T) {
	for _, name := range []string{"d", "b", "e"} {
		dead := in.hosts[0]
		dead.disconnect(t)
		dead.destroy(t)
		next := in.boot(t, name)
		in.verifyWrites(t)
		in.follow(t, replaceSection, prompts{"a": in.hosts[1], "c": dead, "d": next})
		in.setHosts(t, in.hosts[1], in.hosts[2], next)
		in.awaitHealthy(t)
	}
}

// renew checks that every port of a server presents a new certificate.
func (in *installation) renew(t *testing.T) {
	for _, h := range in.hosts {
		before := map[string]string{}
		for _, port := range []string{"2379", "2380", "2381", "8443"} {
			address := net.JoinHostPort(h.address, port)
			serial, err := presentedSerial(t.Context(), address)
			check(t, err)
			before[address] = serial
		}
		in.follow(t, renewSection, prompts{"a": h})
		for address, old := range before {
			testenv.Eventually(t, patience, "a new certificate at "+address, func(ctx context.Context) error {
				serial, err := presentedSerial(ctx, address)
				if serial == old {
					return errors.New("it presents the old one")
				}
				return err
			})
		}
	}
}

// presentedSerial returns the serial number of a server's certificate, without verifying it.
func presentedSerial(ctx context.Context, address string) (string, error) {
	conn, err := (&tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}}).DialContext(ctx, "tcp", address)
	if err != nil {
		return "", fmt.Errorf("%s: %w", address, err)
	}
	defer conn.Close()
	return conn.(*tls.Conn).ConnectionState().PeerCertificates[0].SerialNumber.String(), nil
}

func (in *installation) upgrade(t *testing.T) {
	in.publish(t, "1.10.0", "deb")
	contains(t, in.follow(t, upgradeSection, in.all()), "All servers run Redoubt v"+in.version)
}

// loseEtcd deletes the data of all members. They are paused first, so that none can be restored from another.
func (in *installation) loseEtcd(t *testing.T) {
	const etcd = "$(cat " + serverDir + "/run/etcd.pid)"
	for _, line := range []string{"kill -STOP " + etcd, "pid=" + etcd + "; rm -r " + serverDir + "/etcd; kill -KILL $pid"} {
		for _, h := range in.hosts {
			h.enter(t, line)
		}
	}
	for _, command := range []string{"status", "doctor"} {
		await(t, "redoubt recover --all", in.hosts[0].shell("! redoubt "+command+" --cluster shop")...)
	}
	contains(t, in.follow(t, recoverSection, in.all()), "Nothing was changed", noLoss)
}

// destroyAll leaves only the bucket and the operator's files.
func (in *installation) destroyAll(t *testing.T) {
	var sealed []int
	for _, l := range in.ledgers {
		sealed = append(sealed, l.Count())
	}
	in.awaitSealed(t)
	for _, h := range in.hosts {
		h.disconnect(t)
	}
	for _, h := range in.hosts {
		h.destroy(t)
	}
	for i, l := range in.ledgers {
		l.KeepFirst(sealed[i])
	}
}

func (in *installation) loseAllHosts(t *testing.T) {
	in.destroyAll(t)
	in.setHosts(t, in.boot(t, "a"), in.boot(t, "b"), in.boot(t, "f"))
	first := in.hosts[0]
	first.enter(t, pageCommands(t, installSection)[0].line)
	contains(t, first.enter(t, "! redoubt server --init --store "+in.store(), in.s3.Env()...), "already has an installation")
	if strings.Contains(in.follow(t, rebuildSection, in.all()), noLoss) {
		t.Errorf("the recovery claims %q", noLoss)
	}
}

// awaitSealed waits until every write that was acknowledged before the call is in the bucket.
func (in *installation) awaitSealed(t *testing.T) {
	type shard struct{ Tail, Sealed uint64 }
	type status struct{ Shards []shard }
	for name, shards := range in.shardsOf {
		command := "status --cluster " + name
		start := awaitJSON(t, in.hosts[0], command, func(s status) bool {
			return len(s.Shards) == shards && !slices.Contains(s.Shards, shard{})
		})
		awaitJSON(t, in.hosts[0], command, func(s status) bool {
			return slices.EqualFunc(s.Shards, start.Shards, func(now, then shard) bool { return now.Sealed >= then.Tail })
		})
	}
}
