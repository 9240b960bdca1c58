package componentcmd

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
)

// What is written for a text is that text, whatever else YAML would make of it.
func TestConfigTextIsAsWritten(t *testing.T) {
	for written, want := range map[string]string{
		"0123": "0123", "1e5": "1e5", "yes": "yes", "No": "No", "on": "on", "true": "true", "False": "False",
		"0x10": "0x10", "1_000": "1_000", "1.50": "1.50", "+7": "+7", ".5": ".5", "12:30:45": "12:30:45", "2001-12-14": "2001-12-14",
		"18446744073709551616": "18446744073709551616", ".inf": ".inf", "0o17": "0o17", "N": "N", "<<": "<<", "=": "=",
		"pass#word": "pass#word", "a b  # a comment": "a b", "Grüße": "Grüße", "a: b": "", `a\nb`: `a\nb`,
		`"0123"`: "0123", `'yes'`: "yes", `"null"`: "null", `''`: "", `"a\tb # c"`: "a\tb # c", `'it''s'`: "it's", "!!str 0123": "0123",
	} {
		o, _, err := nodeFrom(t, nil, nil, "requirepass: "+written+"\nnode-id: "+written+"\n")
		if written == "a: b" {
			if err == nil {
				t.Errorf("%q was taken for %q", written, o.cfg.RequirePass)
			}
			continue
		}
		if err != nil || o.cfg.RequirePass != want || o.cfg.NodeID != want {
			t.Errorf("%s: password %q, node id %q, %v; want %q", written, o.cfg.RequirePass, o.cfg.NodeID, err, want)
		}
	}
}

func TestConfigSwitches(t *testing.T) {
	for written, want := range map[string]bool{
		"yes": true, "on": true, "true": true, "Yes": true, "ON": true, "TRUE": true, `"yes"`: true, "1": true,
		"no": false, "off": false, "false": false, "No": false, "OFF": false, "FALSE": false, `"off"`: false, "0": false,
	} {
		word := map[bool]string{true: "yes", false: "no"}[want]
		o, _, err := nodeFrom(t, nil, nil, "managed-users: "+written+"\n")
		if err != nil || o.cfg.ManagedUsers != want {
			t.Errorf("managed-users: %s: %v, %v", written, o.cfg.ManagedUsers, err)
		}
		if strings.Trim(written, "01") == "" {
			continue
		}
		o, _, err = nodeFrom(t, nil, map[string]string{"REDOUBT_STORE_PATH_STYLE": strings.Trim(written, `"`)},
			"protected-mode: "+written+"\nenable-debug-command: "+written+"\ntls-auth-clients: "+written+"\n")
		if err != nil || o.cfg.ProtectedMode != word || o.cfg.EnableDebugCommand != word || o.tls.files.AuthClients != word || o.conn.PathStyle != want {
			t.Errorf("%s: protected-mode %q, enable-debug-command %q, tls-auth-clients %q, store-path-style %v, %v",
				written, o.cfg.ProtectedMode, o.cfg.EnableDebugCommand, o.tls.files.AuthClients, o.conn.PathStyle, err)
		}
	}
	if o, _, err := nodeFrom(t, nil, nil, "enable-debug-command: local\ntls-auth-clients: optional\n"); err != nil || o.cfg.EnableDebugCommand != "local" || o.tls.files.AuthClients != "optional" {
		t.Errorf("other words: %+v, %v", o, err)
	}
}

// Numbers may be written in any way that YAML knows, sizes and durations as flags take them.
func TestConfigNumbers(t *testing.T) {
	o, _, err := nodeFrom(t, nil, nil, `
databases: 0x20
maxclients: 1e4
shard: 0
head-limit: 1_073_741_824
segment-size: "2MiB"
maxmemory: 1e9
maxmemory-clients: 5%
lease-ttl: 2500ms
`)
	if err != nil || o.cfg.Databases != 32 || o.cfg.MaxClients != 10000 || o.cfg.HeadLimit != 1<<30 || o.cfg.SegmentSize != 2<<20 ||
		o.cfg.MaxMemory != "1000000000" || o.cfg.MaxMemoryClients != "5%" || o.cfg.LeaseTTL.Milliseconds() != 2500 {
		t.Errorf("%+v, %v", o, err)
	}
}

func TestConfigLists(t *testing.T) {
	for _, written := range []string{"[http://a:1, http://b:2]", "\n- http://a:1\n- http://b:2", "http://a:1,http://b:2", "\n  - &a http://a:1\n  - http://b:2\naz: *a"} {
		o, _, err := nodeFrom(t, nil, nil, "etcd: "+written+"\n")
		if err != nil || strings.Join(o.conn.Etcd, " ") != "http://a:1 http://b:2" {
			t.Errorf("%q: %q, %v", written, o.conn.Etcd, err)
		}
	}
}

// A message names the line and what to write instead.
func TestConfigMessages(t *testing.T) {
	for file, want := range map[string][]string{
		"cluster: c\n\nclutter: d\n":               {"line 3", `unknown key "clutter"`},
		"cluster: c\nnode_id: d\n":                 {"line 2", `did you mean "node-id"`},
		"cluster: a\naz: b\nCluster: c\n":          {"line 3", "cluster is already set in line 1"},
		"az: b\nrequirepass:\n":                    {"line 2", "requirepass has no value", "''"},
		"az: b\nrequirepass: null\n":               {"line 2", "has no value", "write it in quotes"},
		"az: b\nrequirepass: ~\n":                  {"line 2", "has no value", "write it in quotes"},
		"cluster:\n  name: c\n":                    {"line 1", "cluster must be a plain value or a list"},
		"etcd:\n- a\n- [b]\n":                      {"line 3", "item 2", "plain value"},
		"az: b\nrequirepass: &abc def\n":           {"line 2", "quotes", "'&abc def'"},
		"az: b\nrequirepass: !abc def\n":           {"line 2", "quotes", "'!abc def'"},
		"az: b\nrequirepass: @abc\n":               {"line 2"},
		"az: b\ndatabases: 010\n":                  {"line 2", "databases", "write 10"},
		"az: b\nmaxmemory: 0100\n":                 {"line 2", "maxmemory", "write 100"},
		"az: b\nmanaged-users: maybe\n":            {"line 2", "managed-users", "maybe"},
		"az: b\nlease-ttl: 10\n":                   {"line 2", "lease-ttl", "10"},
		"az: b\nlease-ttl: 2 secz\n":               {"line 2", "lease-ttl", "such as 500ms, 10s"},
		"cluster=shop\n":                           {"line 1", "flag: value"},
		"cluster:shop\n":                           {"line 1", "space after the colon"},
		"az: b\netcd:\n\t- http://a:1\n":           {"line 3 begins with a tab"},
		"az: b\n---\ncluster: c\n":                 {"line 3", "second document"},
		"az: b\nrequirepass: Gr\xfc\xdfe\n":        {"line 2", "save the file in UTF-8"},
		"\xff\xfea\x00z\x00:\x00 \x00b\x00\n\x00b": {"UTF-16"},
	} {
		_, _, err := nodeFrom(t, nil, nil, file)
		if err == nil || exit.Code(err) != exit.Usage {
			t.Errorf("%q: %v", file, err)
			continue
		}
		for _, part := range want {
			if !strings.Contains(err.Error(), part) {
				t.Errorf("%q: %v; want %q in it", file, err, part)
			}
		}
	}
}

// However an editor has saved the file, it says the same.
func TestConfigAsEditorsSaveIt(t *testing.T) {
	const file = "# node\ncluster: shop\nrequirepass: Gruss 0123\netcd:\n  - http://a:1\n  - http://b:2\nshard: 3\n"
	for name, text := range map[string]string{
		"plain":                file,
		"byte-order mark":      "\ufeff" + file,
		"UTF-16":               "\xff\xfe" + strings.Join(strings.Split(file, ""), "\x00") + "\x00",
		"CRLF":                 strings.ReplaceAll(file, "\n", "\r\n"),
		"spaces at the ends":   strings.ReplaceAll(file, "\n", "  \n"),
		"tabs at the ends":     strings.ReplaceAll(file, "\n", "\t\n"),
		"tabs after colons":    strings.ReplaceAll(file, ": ", ":\t"),
		"no end of line":       strings.TrimSuffix(file, "\n"),
		"capitals":             strings.NewReplacer("cluster", "Cluster", "requirepass", "REQUIREPASS", "etcd", "Etcd").Replace(file),
		"marked as a document": "---\n" + file + "...\n",
		"another, empty one":   file + "---\n",
	} {
		o, _, err := nodeFrom(t, nil, nil, text)
		if err != nil || o.conn.Cluster != "shop" || o.cfg.RequirePass != "Gruss 0123" || strings.Join(o.conn.Etcd, " ") != "http://a:1 http://b:2" || o.cfg.Shard != 3 {
			t.Errorf("%s: %+v, %v", name, o, err)
		}
	}
	for _, empty := range []string{" ", "\n", "# nothing\n", "---\n", "\ufeff"} {
		if _, _, err := nodeFrom(t, nil, nil, empty); err != nil {
			t.Errorf("%q: %v", empty, err)
		}
	}
}

// An agent hands on to its nodes, of any version, what was written for them.
func TestNodeConfigIsHandedOn(t *testing.T) {
	path := filepath.Join(t.TempDir(), "node.yaml")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("requirepass: 0123\nmetrics-open: on\nenable-debug-command: yes\ndatabases: 1e2\n")
	cfg, err := agentFrom(t, append(agentArgs, "--node-config", path)...)
	if err != nil {
		t.Fatal(err)
	}
	b, err := yaml.Marshal(cfg.NodeFlags)
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{`requirepass: "0123"`, `metrics-open: "true"`, `enable-debug-command: "yes"`, `databases: "100"`} {
		if !bytes.Contains(b, []byte(line+"\n")) {
			t.Errorf("%s is not in\n%s", line, b)
		}
	}
	if o, _, err := nodeFrom(t, nil, nil, string(b)); err != nil || o.cfg.RequirePass != "0123" || !o.metrics.Public || o.cfg.Databases != 100 {
		t.Errorf("read by a node: %+v, %v", o, err)
	}
	write("az: a\nrequirepas: x\n")
	if _, err := agentFrom(t, append(agentArgs, "--node-config", path)...); err == nil || !strings.Contains(err.Error(), `line 2: unknown key "requirepas"`) {
		t.Errorf("unknown key: %v", err)
	}
}
