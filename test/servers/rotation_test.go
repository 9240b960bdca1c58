package servers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func tempFile(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func (m *machine) read(name string) string {
	m.t.Helper()
	b, err := os.ReadFile(m.Dir.Path(name))
	must(m.t, err)
	return string(b)
}

// audited waits for an audit event with further values, in their order.
func (m *machine) audited(action string, values ...string) {
	m.t.Helper()
	event := regexp.MustCompile(`"audit":"` + action + `".*"` + strings.Join(values, `".*"`) + `"`)
	testenv.Eventually(m.t, patience, event.String(), func(context.Context) error {
		if !event.MatchString(m.Log()) {
			return errors.New("it is not in the log")
		}
		return nil
	})
}

func (m *machine) revokesAToken(joiner *machine) {
	m.t.Helper()
	join := m.JoinArgs()
	token, err := roster.ParseToken(join[3])
	must(m.t, err)
	contains(m.t, m.Run(0, "server", "token", "ls"), token.ID())
	contains(m.t, m.Run(0, "server", "token", "revoke", token.ID()), "revoked: 1.")
	joiner.refuses("revoked", join...)
	m.audited("join-token.delete", "join-token/"+token.ID())
	m.audited("server.join", "denied", "join-token "+token.ID())
	if strings.Contains(m.Log(), token.Secret) {
		m.t.Error("the token is in the log")
	}
}

// replaceAccessKeys revokes the bucket's keys before the installation has new ones.
func (m *machine) replaceAccessKeys(s3 *stores.S3) {
	m.t.Helper()
	revoked := tempFile(m.t, strings.Join(s3.Env(), "\n"))
	s3.ReplaceKeys(s3.AccessKey+"2", s3.SecretKey+"/2+")
	contains(m.t, m.Run(1, "server", "set", "--access-keys", revoked), "nothing was changed")
	if out := m.Run(0, "server", "set", "--access-keys", tempFile(m.t, strings.Join(s3.Env(), "\n"))); strings.Contains(out, "restarting") {
		m.t.Errorf("new access keys need a restart:\n%s", out)
	}
}

// rotateCAs checks that the former certificates work until the confirmation, and no longer. It returns the new CA.
func (m *machine) rotateCAs() string {
	m.t.Helper()
	former, self := m.read(home.CA), m.State().Self
	client, peer := tempFile(m.t, m.read(home.ControlCert)), tempFile(m.t, m.read(home.PeerCert))
	etcd := tlsfiles.Client{CAFile: m.Dir.Path(home.CA), CertFile: client, KeyFile: client}
	servers := tlsfiles.Client{CAFile: m.Dir.Path(home.PeerCA), CertFile: peer, KeyFile: peer}
	m.Run(0, "server", "rotate", "ca")
	contains(m.t, m.Run(0, "server", "ls"), "rotate ca --confirm")
	must(m.t, etcd.Probe(m.t.Context(), self.At(m.Port)))
	both := tempFile(m.t, m.read(home.CA))
	m.Run(0, "cluster", "ls", "--api", m.State().APIURL(), "--api-ca", tempFile(m.t, former), "--token-file", m.Dir.Path(home.Token))

	contains(m.t, m.Run(0, "server", "rotate", "ca", "--confirm"), "The CAs are rotated")
	m.Run(0, "cluster", "ls", "--api", m.State().APIURL(), "--api-ca", both, "--token-file", m.Dir.Path(home.Token))
	for i, c := range []tlsfiles.Client{etcd, servers, servers} {
		testenv.Eventually(m.t, patience, "a former certificate is refused", func(ctx context.Context) error {
			if err := c.Probe(ctx, self.At(m.Port+i)); err == nil || !strings.Contains(err.Error(), "refuses the certificate") {
				return fmt.Errorf("port %d: %v", i, err)
			}
			return nil
		})
	}
	return m.read(home.CA)
}

// rotateTokens checks that another machine's former token is refused.
func (m *machine) rotateTokens(other *machine) {
	m.t.Helper()
	former := tempFile(m.t, other.read(home.Token))
	m.Run(0, "server", "rotate", "tokens")
	contains(m.t, m.Run(1, "cluster", "ls", "--api", m.State().APIURL(), "--api-ca", m.Dir.Path(home.CA), "--token-file", former), "token")
}

// decryptsWithTheNewKey checks the snapshots from before and after a rotation of the master key.
func (m *machine) decryptsWithTheNewKey(before, after, oldKey, newKey string) {
	m.t.Helper()
	decrypt := func(code int, file, key string) string {
		return m.Run(code, "snapshot", "decrypt", file, "--encryption-key", key, "--out", filepath.Join(m.t.TempDir(), "dump.rdb"))
	}
	decrypt(0, before, newKey)
	decrypt(0, after, newKey)
	contains(m.t, decrypt(2, after, oldKey), "key is missing")
}

// stageKey returns the file of a new master key.
func (m *machine) stageKey() string {
	m.t.Helper()
	path := filepath.Join(m.t.TempDir(), "new.key")
	m.Run(0, "server", "rotate", "master-key", "--out", path)
	return path
}

// snapshotFile takes a snapshot of shop.
func (m *machine) snapshotFile(s3 *stores.S3, name string) string {
	m.t.Helper()
	m.createSnapshot(name)
	return s3.ObjectPath("prod/shop/snapshots/" + name + "/0000.rdb")
}

// Every secret of two machines is replaced. TestRotation adds lost machines and a rebuild.
func TestEverySecretIsRotated(t *testing.T) {
	step := steps(t)
	s3, program := stores.StartVersityGW(t), testenv.Redoubt(t)
	a, b := newMachine(t, "a", program), newMachine(t, "b", program)
	oldKey := "file:" + tempFile(t, strings.Repeat("12", 32))
	a.Start(a.InitArgs(s3, "--encryption-key", oldKey)...).AwaitReady()
	b.Start(a.JoinArgs()...).AwaitReady()
	app := a.createShop("--node-memory", "256MiB")
	app.write(a)
	before := a.snapshotFile(s3, "before")

	step("the access keys, the CAs and the tokens")
	b.replaceAccessKeys(s3)
	a.rotateCAs()
	b.rotateTokens(a)
	app.write(b)

	step("the master key")
	newKey := b.stageKey()
	b.Run(0, "server", "rotate", "master-key", "--confirm", newKey)
	app.write(a)
	a.decryptsWithTheNewKey(before, a.snapshotFile(s3, "after"), oldKey, "file:"+newKey)
}

func TestRotation(t *testing.T) {
	testenv.Exhaustive(t)
	step := steps(t)
	s3, program := stores.StartVersityGW(t), testenv.Redoubt(t)
	a, b, c, d := newMachine(t, "a", program), newMachine(t, "b", program), newMachine(t, "c", program), newMachine(t, "d", program)
	oldKey := "file:" + tempFile(t, strings.Repeat("12", 32))
	a.Start(a.InitArgs(s3, "--encryption-key", oldKey)...).AwaitReady()
	b.Start(a.JoinArgs()...)
	c.Start(a.JoinArgs()...)
	voters := []string{"a voter ready", "b voter ready", "c voter ready"}
	a.AwaitServers("Redundant", voters...)
	app := a.createShop("--node-memory", "256MiB")
	app.write(a)
	before := a.snapshotFile(s3, "before")

	step("new access keys without a quorum, which the other machines fetch later")
	a.Kill()
	c.Kill()
	b.replaceAccessKeys(s3)
	a.Start(a.InitArgs(s3, "--encryption-key", oldKey)...)
	c.Start()
	b.AwaitServers("Redundant", voters...)
	testenv.Eventually(t, patience, "c has the keys", func(context.Context) error {
		if secrets, err := c.Dir.Secrets(); secrets.Env["AWS_SECRET_ACCESS_KEY"] != s3.SecretKey {
			return fmt.Errorf("revision %d, %v", secrets.Revision, err)
		}
		return nil
	})
	app.write(b)

	step("a setting that the nodes read at their start, and a parameter group")
	endpoint := strings.Replace(s3.Endpoint, "127.0.0.1", "localhost", 1)
	contains(t, c.Run(0, "server", "set", "--store-endpoint", endpoint), "restarting server a", "restarting cluster shop")
	if got := a.State().Shared.StoreEndpoint; got != endpoint {
		t.Errorf("a's own flag has set %s again", got)
	}
	b.Run(0, "parameter-group", "create", "slow", "--parameters", "lease-ttl=7s,head-limit=512mb,segment-size=16mb")
	b.Run(0, "cluster", "update", "shop", "--parameter-group-name", "slow", "--wait")
	b.AwaitOutput("status --cluster shop", "lease of 7 s")

	step("a machine is lost, so the CAs and tokens come first")
	d.Start(a.JoinArgs()...).AwaitReady()
	d.PowerOff()
	contains(t, b.Run(1, "server", "rotate", "ca"), "d does not answer")
	b.Run(0, "server", "remove", "d")
	contains(t, b.Run(1, "server", "rotate", "master-key", "--out", filepath.Join(t.TempDir(), "key")), "rotate ca")
	ca := b.rotateCAs()
	b.rotateTokens(a)
	app.write(b)
	d.Start().AwaitOutput("server ls", "the CAs were rotated")
	d.PowerOff()

	step("the master key")
	newKey := b.stageKey()
	contains(t, c.Run(1, "server", "rotate", "master-key", "--confirm", oldKey), "the new master key is")
	c.Run(0, "server", "rotate", "master-key", "--confirm", newKey)
	app.write(a)
	b.decryptsWithTheNewKey(before, a.snapshotFile(s3, "after"), oldKey, "file:"+newKey)

	step("a rebuild needs the new key, and nothing else")
	b.AwaitOutput("wal ls --cluster shop --json", `"head": \{[^}]*"entries": 0`)
	for _, m := range []*machine{a, b, c} {
		m.Kill()
	}
	for _, m := range []*machine{a, b, c} {
		m.PowerOff()
	}
	must(t, os.RemoveAll(string(a.Dir)))
	a.refuses("not this installation's master key", a.InitArgs(s3, "--rebuild", "--encryption-key", oldKey)...)
	a.Start(a.InitArgs(s3, "--rebuild", "--encryption-key", "file:"+newKey)...).AwaitReady()
	contains(t, a.read(home.CA), ca)
	newMachine(t, "e", program).Start(a.JoinArgs()...).AwaitReady()
	a.Run(0, "recover", "--all", "--yes", "--allow-data-loss")
	app.write(a)
	a.Run(0, "cluster", "create", "copy", "--snapshot-name", "before", "--acl-name", "shop", "--num-replicas-per-shard", "0", "--node-memory", "256MiB", "--wait")
}

// A node that restarts without the bucket cannot load its data.
func TestUnfinishedChangeWaitsForTheBucket(t *testing.T) {
	testenv.Exhaustive(t)
	s3, a := stores.StartVersityGW(t), newMachine(t, "a", testenv.Redoubt(t))
	a.Start(a.InitArgs(s3)...).AwaitReady()
	app := a.createShop("--num-replicas-per-shard", "0")
	app.write(a)
	a.Terminate(patience)
	state := a.State()
	state.Nodes.Sum = "other settings"
	must(t, errors.Join(a.Dir.Save(state), a.Dir.MarkOriginal()))
	s3.Kill()
	a.Start().AwaitReady()

	apply := testenv.Start(t, a.Command("server", "apply"))
	testenv.Eventually(t, patience, "the command waits", func(context.Context) error {
		if out := apply.Log(); strings.Contains(out, "restarting cluster") {
			t.Fatal(out)
		} else if !strings.Contains(out, "cannot read the bucket") {
			return errors.New(out)
		}
		return nil
	})
	s3.Restart()
	if apply.Wait(patience) != 0 {
		t.Fatal(apply.Log())
	}
	contains(t, apply.Log(), "restarting cluster shop")
	app.write(a)
}
