package servers

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/oidcstub"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// newGuideSite installs servers as the manual does. It returns nil outside the test's private namespaces.
func newGuideSite(t *testing.T, names ...string) *site {
	if isolate(t) == "" {
		return nil
	}
	s := &site{t: t, program: testenv.RedoubtOfVersion(t, t.TempDir(), "v1.10.0"), dir: t.TempDir(), network: cluster.NewNetwork(t)}
	s.s3, _ = s.network.StartS3()
	s.shareName() // before the hosts copy the mounts
	for _, name := range names {
		s.machines = append(s.machines, &machine{s.network.NewMachine(name, s.program), t})
	}
	first := s.machines[0]
	must(t, os.WriteFile(filepath.Join(s.dir, "hosts"), fmt.Appendln(nil, "127.0.0.1 localhost\n"+first.Host.Address, sharedName), 0o644))
	first.Start(first.InitArgs(s.s3, "--endpoint-address", sharedName)...).AwaitReady()
	for _, m := range s.machines[1:] {
		m.Start(first.JoinArgs()...).AwaitReady()
	}
	return s
}

// newGuideReader creates the cluster shop, and returns a reader who has its URL and its CA.
func (s *site) newGuideReader(createFlags string, replacements ...string) (*guideReader, *application) {
	app := s.machines[0].createShop(strings.Fields(createFlags)...)
	s.machines[0].Run(0, "cluster", "connection", "shop", "--ca-file", s.dir+"/shop-ca.pem")
	return &guideReader{
		t: s.t, dir: s.dir, servers: s.machines, copied: map[string]string{}, replacer: strings.NewReplacer(replacements...),
		prelude: fmt.Sprintf("export HOME=%s CHECKPOINT_DISABLE=1 TF_CLI_ARGS=-no-color REDIS_PASSWORD=%s; URL=rediss://shop:$REDIS_PASSWORD@%s\n",
			s.dir, app.options.Password, app.options.Addr),
	}, app
}

func TestGuidesToData(t *testing.T) {
	testenv.Exhaustive(t)
	s := newGuideSite(t, "a")
	if s == nil {
		return
	}
	g, _ := s.newGuideReader(oneNode, "create drill", "create drill"+oneNode,
		"s3://bucket/prod", s.s3.URL("prod"), "aws s3", testenv.Tool(t, "aws")+" --endpoint-url "+s.s3.Endpoint+" s3")
	g.follow("undo.md", nil)
	g.follow("backups.md", nil)
}

func TestGuideToTerraform(t *testing.T) {
	testenv.Exhaustive(t)
	provider := testenv.Build{Program: "terraform-provider-redoubt"}.Binary(t)
	s := newGuideSite(t, "a")
	if s == nil {
		return
	}
	release := filepath.Join(s.dir, "dist/terraform/terraform.local/redoubtdb/redoubt/1.10.0", runtime.GOOS+"_"+runtime.GOARCH)
	must(t, os.MkdirAll(release, 0o755))
	must(t, os.Symlink(provider, filepath.Join(release, "terraform-provider-redoubt_v1.10.0")))
	g, _ := s.newGuideReader(oneNode, "per_shard = 1", "per_shard = 0")
	g.prelude += "unset TF_CLI_CONFIG_FILE; PATH=" + filepath.Dir(testenv.Tool(t, "terraform")) + ":$PATH\n"
	g.follow("terraform.md", nil)
}

func TestGuidesToServers(t *testing.T) {
	testenv.Exhaustive(t)
	s := newGuideSite(t, "a", "b", "c")
	if s == nil {
		return
	}
	g, app := s.newGuideReader("")
	next := testenv.RedoubtOfVersion(t, t.TempDir(), "v1.11.0")

	app.writeAt(t, *app.options) // not in the bucket yet
	for _, do := range []func(*machine){func(m *machine) { m.Host.Freeze() }, (*machine).destroyEtcd, func(m *machine) { m.Host.Thaw() }} {
		for _, m := range s.machines {
			do(m)
		}
	}
	g.follow("recover-etcd.md", nil)
	app.writeAt(t, *app.options)

	g.follow("upgrade.md", map[string]func(){"Install the package": func() {
		for _, m := range s.machines {
			m.Install(next)
		}
	}})
	app.writeAt(t, *app.options)

	s.machines[2].PowerOff()
	g.servers = append(g.servers, &machine{s.network.NewMachine("d", next), t})
	g.follow("replace-a-server.md", nil)
	app.writeAt(t, *app.options)
}

// Each region has one server, so its cluster has no replica.
func TestGuideToASecondRegion(t *testing.T) {
	testenv.Exhaustive(t)
	s := newGuideSite(t, "east")
	if s == nil {
		return
	}
	east, west := s.machines[0], &machine{s.network.NewMachine("west", s.program), t}
	westS3, _ := s.network.StartS3()
	west.Start(west.InitArgs(westS3, "--endpoint-address", sharedName, "--encryption-key", "file:"+east.Dir.Path(home.MasterKey))...).AwaitReady()
	s.machines = append(s.machines, west)
	g, app := s.newGuideReader(oneNode, "standby create", "standby create"+oneNode,
		"s3://shop-west/prod?region=eu-west-1", westS3.URL("prod")+"?endpoint="+westS3.Endpoint+"&path-style",
		"s3://bucket/prod?region=us-east-1", s.s3.URL("prod")+"?endpoint="+s.s3.Endpoint+"&path-style")
	app.writeAt(t, *app.options)
	g.follow("second-region.md", map[string]func(){"Take over after a disaster": func() {
		west.PowerOff()
		westS3.Kill()
	}})
	app.writeAt(t, *app.options)
}

func TestEveryGuideIsFollowed(t *testing.T) {
	tests, err := os.ReadFile("guides_test.go")
	must(t, err)
	guides, err := os.ReadDir(guidesDir)
	must(t, err)
	for _, guide := range guides {
		if !strings.Contains(string(tests), `follow("`+guide.Name()) {
			t.Errorf("no test follows %s", guide.Name())
		}
	}
}

// kubectl is a stand-in with the answers of an API server.
func TestGuideToTokenLogins(t *testing.T) {
	testenv.Exhaustive(t)
	s := newGuideSite(t, "a")
	if s == nil {
		return
	}
	g, _ := s.newGuideReader(oneNode)
	issuer := oidcstub.NewOffline(t, "https://kubernetes.default.svc.cluster.local")
	token := issuer.Token("system:serviceaccount:shop:checkout", map[string]any{"aud": []string{"redoubt-prod"}})
	g.prelude += fmt.Sprintf(`kubectl() { case "$*" in
		*openid-configuration) echo '{"issuer":"%s"}';;
		*/jwks) echo '%s';;
		"create token checkout --namespace shop --audience redoubt-prod") echo %s;;
	esac; }`+"\n", issuer.URL, issuer.Keys(), token)
	g.follow("token-logins.md", nil)
}
