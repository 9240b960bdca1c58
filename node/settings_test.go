package node

import (
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/memory/eviction"
	"github.com/redoubtdb/redoubt/node/server"
	"github.com/redoubtdb/redoubt/s3segments"
)

// testSettings returns the settings of a node that is not running.
func testSettings(c Config) *settings {
	return newSettings(&c, server.Listeners{}, engine.New(engine.Config{}), slog.New(slog.DiscardHandler))
}

func valueOf(s *settings, name string) string {
	p, _ := findParameter(name)
	return p.get(s.engine, s)
}

func TestEveryDeclaredParameterIsBound(t *testing.T) {
	for d := range config.In(config.ConfigGet) {
		b, bound := bindings[d.Name]
		constant := d.NoEffect || d.Fixed != ""
		switch changes := d.In(config.Runtime) && !constant; {
		case !bound && (!constant || d.DefaultNote != ""):
			t.Errorf("%s is declared and not used: add it to bindings", d.Name)
		case bound && changes != (b.set != nil):
			t.Errorf("%s: declared as changeable is %v, bound with a setter is %v", d.Name, changes, b.set != nil)
		}
	}
}

func TestEveryUsedSettingIsDeclared(t *testing.T) {
	for name := range bindings {
		if d := config.Lookup(name); d == nil || d.Name != name || !d.In(config.ConfigGet) {
			t.Errorf("%s is in bindings, and not declared for CONFIG in internal/config", name)
		}
	}
	for name := range config.FieldsOf(&Config{}) {
		if d := config.Lookup(name); d == nil || d.Name != name || !d.In(config.Node) {
			t.Errorf("%s is a field of Config, and not declared for nodes in internal/config", name)
		}
	}
}

func TestNodeStartsWithDeclaredDefaults(t *testing.T) {
	c := Config{Cluster: "c", NodeID: "n", Listen: "127.0.0.1:0", Etcd: etcd, Store: &s3segments.Store{}}
	if err := c.Check(); err != nil {
		t.Fatal(err)
	}
	if c.LeaseTTL != etcdfence.DefaultLeaseTTL || c.HeadLimit != etcdfence.DefaultHeadLimit || c.Databases != keyspace.DefaultDatabases ||
		c.SegmentSize != s3segments.DefaultSegmentSize || c.SegmentAge != s3segments.DefaultSegmentAge {
		t.Errorf("the declared defaults are not the exported ones: %+v", c)
	}
	s := testSettings(c)
	for d := range config.In(config.ConfigGet) {
		want := d.Default
		if v, err := d.Kind.Parse(want); err == nil {
			want = v.Text
		}
		switch got := valueOf(s, d.Name); {
		case d.DefaultNote != "", got == want:
		case d.Name == "log-retention": // Config.Snapshots has no default for it; the flag has
		case d.Name == "io-threads" && s.ioThreadsGiven == want: // CONFIG GET shows the number that 0 stands for
		case d.Name == "maxclients" && s.MaxClients.Load() == s.ClientFiles:
		default:
			t.Errorf("%s is %q, and declared as %q", d.Name, got, want)
		}
	}
}

// Programs that replay the log without a node use the keyspace's own defaults, and must choose the same encodings.
func TestDeclaredEncodingLimitsAreTheKeyspaces(t *testing.T) {
	want := *keyspace.New(keyspace.Config{InlineCollections: true, LFULogFactor: keyspace.DefaultLFULogFactor, LFUDecayTime: keyspace.DefaultLFUDecayTime}).Config()
	if got := *testSettings(Config{}).engine.Keyspace().Config(); got != want {
		t.Errorf("declared %+v, the keyspace's %+v", got, want)
	}
}

// A value that CONFIG SET accepts comes back from CONFIG GET, so no declared word lacks an implementation.
func TestEveryDeclaredWordTakesEffect(t *testing.T) {
	s := testSettings(Config{})
	for d := range config.In(config.Runtime) {
		if d.Fixed != "" || strings.HasPrefix(d.Name, "tls-") {
			continue
		}
		for _, word := range d.Kind.Words {
			if err := s.set(d.Name, word); err != nil || valueOf(s, d.Name) != word {
				t.Errorf("%s %s: %v, and it is %s", d.Name, word, err, valueOf(s, d.Name))
			}
		}
	}
	if declared := config.Lookup("maxmemory-policy").Kind.Words; !slices.Equal(declared, eviction.Policies()) {
		t.Errorf("declared policies %v, implemented %v", declared, eviction.Policies())
	}
}

func TestWordsOfConfigMayHaveAnyCase(t *testing.T) {
	c := Config{ProtectedMode: "YES", EnableDebugCommand: "No", ACLPubSubDefault: "AllChannels"}
	if err := c.checkSettings(); err != nil || !testSettings(c).Protected.Load() || c.EnableDebugCommand != "no" || !c.users().AllChannels {
		t.Errorf("%+v, %v", c, err)
	}
}

func TestFailedConfigSetChangesNothing(t *testing.T) {
	s := testSettings(Config{})
	var changes []change
	for pair := range slices.Chunk(strings.Fields("lua-time-limit 1 busy-reply-threshold 2 hz 3 requirepass secret timeout never"), 2) {
		p, _ := findParameter(pair[0])
		changes = append(changes, change{p, pair[1]})
	}
	if failed, err := s.setAll(changes); err == nil || failed != "timeout" {
		t.Fatalf("%s, %v", failed, err)
	}
	for name, want := range map[string]string{"busy-reply-threshold": "5000", "hz": "10", "requirepass": ""} {
		if got := valueOf(s, name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

func TestDeclaredSecretsAreRedacted(t *testing.T) {
	for d := range config.In(config.ConfigGet) {
		hidden := configSecret([][]byte{[]byte("CONFIG"), []byte("SET"), []byte(d.Name), []byte("value")})(3)
		if secret := d.Kind.Type == config.TypeSecret; hidden != secret {
			t.Errorf("%s: declared as a secret is %v, redacted is %v", d.Name, secret, hidden)
		}
	}
}
