package componentcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/auditlog"
	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/daemon"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/snapshot"
)

// nodeFrom runs the node's flags through command line, environment and file,
// and returns what they amount to.
func nodeFrom(t *testing.T, args []string, env map[string]string, file string) (*nodeOptions, *flags.Sources, error) {
	t.Helper()
	var o nodeOptions
	cmd := &cobra.Command{Use: "node"}
	o.addFlags(cmd.Flags())
	src := flags.NewSources(cmd.Flags())
	src.Getenv = func(name string) (string, bool) { v, ok := env[name]; return v, ok }
	if file != "" {
		path := filepath.Join(t.TempDir(), "node.yaml")
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		args = append(args, "--config", path)
	}
	if err := cmd.ParseFlags(args); err != nil {
		t.Fatal(err)
	}
	err := src.Fill(cmd)
	return &o, src, err
}

const wholeFile = `
cluster: shop
shard: 3
node-id: n1
etcd:
  - http://10.0.0.1:2379
  - http://10.0.0.2:2379
store: s3://bucket/prefix
store-path-style: true
head-limit: 1GiB
lease-ttl: 3s
log-format: json
`

func TestSourcesPrecedence(t *testing.T) {
	env := map[string]string{
		"REDOUBT_SHARD": "4", "REDOUBT_NODE_ID": "n2", "REDOUBT_HEAD_LIMIT": "512mb",
		"REDOUBT_SEGMENT_AGE": "", // empty: as if it were not set
	}
	o, src, err := nodeFrom(t, []string{"--node-id", "n3", "--databases", "20"}, env, wholeFile)
	if err != nil {
		t.Fatal(err)
	}
	if o.cfg.NodeID != "n3" || src.From["node-id"] != flags.FromFlag {
		t.Errorf("a flag goes before a variable: %q from %v", o.cfg.NodeID, src.From["node-id"])
	}
	if o.cfg.Shard != 4 || src.From["shard"] != flags.FromEnv || o.cfg.HeadLimit != 512<<20 {
		t.Errorf("a variable goes before the file: shard %d, head limit %v", o.cfg.Shard, o.cfg.HeadLimit)
	}
	if o.conn.Cluster != "shop" || src.From["cluster"] != flags.FromFile || o.cfg.LeaseTTL != 3*time.Second || !o.conn.PathStyle {
		t.Errorf("from the file: %+v", o)
	}
	if got := strings.Join(o.conn.Etcd, " "); got != "http://10.0.0.1:2379 http://10.0.0.2:2379" {
		t.Errorf("a list in the file: %q", got)
	}
	if o.cfg.SegmentAge != 10*time.Second || o.cfg.Databases != 20 || o.cfg.MaxClients != 10000 || src.From["maxclients"] != flags.FromDefault {
		t.Errorf("defaults: %+v", o)
	}
}

func TestSourcesReachTheirFields(t *testing.T) {
	values := map[string]string{
		"cluster": "c", "etcd": "http://a:1,http://b:2", "etcd-ca": "ca", "etcd-cert": "cert", "etcd-key": "key",
		"store": "s3://b", "store-endpoint": "http://e", "store-path-style": "true", "store-ca": "sca", "region": "r",
		"store-encryption": "aws:kms", "store-kms-key": "kms", "encryption-key": "file:new,file:old", "encrypt-snapshots": "true",
		"log-retention": "2d", "log-retention-size": "5GiB",
		"audit-log": "al", "audit-store": "s3://as", "audit-lock-days": "9",
		"shard": "7", "node-id": "n", "az": "z", "listen": ":1", "announce": ":2", "segment-size": "2MiB",
		"segment-age": "2s", "head-limit": "3GiB", "lease-ttl": "4s", "requirepass": "p", "aclfile": "f", "acl-pubsub-default": "allchannels", "managed-users": "true", "managed-parameters": "true", "protected-mode": "no", "replica-fresh-reads": "true", "no-event-loops": "true", "enable-debug-command": "local",
		"databases": "5", "maxclients": "6", "maxmemory": "8mb", "maxmemory-policy": "allkeys-lru", "maxmemory-clients": "7mb", "auto-aof-rewrite-percentage": "50", "auto-aof-rewrite-min-size": "9mb", "snapshot-age": "3h", "keep-snapshots": "4", "primary-listen": ":5", "reader-listen": ":6", "sentinel-listen": ":7", "metrics-listen": ":3", "metrics-token-file": "tf", "metrics-open": "true", "log-level": "info", "log-format": "json",
		"tls-port": "8", "announce-tls": ":9", "tls-cert-file": "tc", "tls-key-file": "tk", "tls-ca-cert-file": "tca",
		"tls-auth-clients": "optional", "tls-protocols": "TLSv1.3", "tls-ciphers": "x",
	}
	env := map[string]string{}
	for name, v := range values {
		env[flags.EnvName(name)] = v
	}
	o, src, err := nodeFrom(t, nil, env, "")
	if err != nil {
		t.Fatal(err)
	}
	for name := range values {
		if src.From[name] != flags.FromEnv {
			t.Errorf("--%s was not read from %s", name, flags.EnvName(name))
		}
	}
	want := nodeOptions{
		conn: connect.Options{
			Cluster: "c", Etcd: []string{"http://a:1", "http://b:2"}, EtcdCA: "ca", EtcdCert: "cert", EtcdKey: "key",
			Store: "s3://b", Endpoint: "http://e", PathStyle: true, StoreCA: "sca", Region: "r",
			Encryption: "aws:kms", KMSKey: "kms",
		},
		encryption: connect.Encryption{Specs: []string{"file:new", "file:old"}, Snapshots: true}, audit: auditlog.Options{File: "al", Store: "s3://as", LockDays: 9},
		cfg: node.Config{
			Shard: 7, NodeID: "n", AZ: "z", Announce: ":2", PrimaryListen: ":5", ReaderListen: ":6", SentinelListen: ":7",
			SegmentSize: 2 << 20, SegmentAge: 2 * time.Second, HeadLimit: 3 << 30, LeaseTTL: 4 * time.Second,
			RequirePass: "p", ACLFile: "f", ACLPubSubDefault: "allchannels", ManagedUsers: true, ManagedParameters: true, ProtectedMode: "no",
			ReplicaFreshReads: true, NoEventLoops: true, EnableDebugCommand: "local", Databases: 5,
			MaxClients: 6, MaxMemory: "8mb", MaxMemoryPolicy: "allkeys-lru", MaxMemoryClients: "7mb",
		},
		listen: ":1", snapshots: SnapshotOptions{Percentage: 50, MinLog: 9 << 20, Age: 3 * time.Hour, Keep: 4, Retention: snapshot.Retention{For: 48 * time.Hour, MaxBytes: 5 << 30}}, metrics: daemon.Metrics{Listen: ":3", TokenFile: "tf", Public: true}, logLevel: "info", logFormat: "json",
		tls: tlsOptions{port: 8, announce: ":9", files: tlsfiles.Server{
			CertFile: "tc", KeyFile: "tk", CACertFile: "tca", AuthClients: "optional", Protocols: "TLSv1.3", Ciphers: "x",
		}},
	}
	defaults, _, _ := nodeFrom(t, nil, nil, "")
	for name := range o.fields() {
		if _, listed := values[name]; !listed { // TestEveryFlagIsReadFromEverySource covers it
			want.fields().Copy(name, defaults.fields())
		}
	}
	if diff := clitest.Diff(want, *o); diff != "" {
		t.Error(diff)
	}
}

func TestSourcesErrors(t *testing.T) {
	for _, c := range []struct {
		name, file string
		env        map[string]string
		want       string // in the message
	}{
		{"unknown key", "cluster: c\nclutter: d\n", nil, `unknown key "clutter"`},
		{"underscore", "node_id: c\n", nil, `did you mean "node-id"`},
		{"bad value in the file", "shard: many\n", nil, "shard"},
		{"bad size in the file", "head-limit: 8 miles\n", nil, "8 miles"},
		{"a map", "cluster:\n  name: c\n", nil, "cluster"},
		{"no value", "cluster:\n", nil, "cluster"},
		{"twice", "cluster: a\ncluster: b\n", nil, "cluster"},
		{"no map", "- cluster\n", nil, "flag: value"},
		{"a config within a config", "config: other.yaml\n", nil, `unknown key "config"`},
		{"bad variable", "", map[string]string{"REDOUBT_LEASE_TTL": "soon"}, "REDOUBT_LEASE_TTL"},
		{"no such file", "", map[string]string{"REDOUBT_CONFIG": "/nowhere/node.yaml"}, "REDOUBT_CONFIG"},
	} {
		_, _, err := nodeFrom(t, nil, c.env, c.file)
		if err == nil || !strings.Contains(err.Error(), c.want) || exit.Code(err) != exit.Usage {
			t.Errorf("%s: %v (exit code %d), want a usage error with %q", c.name, err, exit.Code(err), c.want)
		}
	}
}
