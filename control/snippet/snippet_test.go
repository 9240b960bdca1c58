package snippet

import (
	"flag"
	"fmt"
	"go/format"
	"os"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

var update = flag.Bool("update", false, "rewrite the programs in the manual")

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestManualHasTheSnippets(t *testing.T) {
	const path, marker = "../../docs/reference/clients.md", "-update` generates them.\n"
	page, err := os.ReadFile(path)
	must(t, err)
	want, _, _ := strings.Cut(string(page), marker)
	want += marker
	languages := map[string]string{"redis-py": "python", "ioredis": "js", "go-redis": "go", "lettuce": "java"}
	for _, library := range Clients {
		want += "\n### " + library + "\n"
		for _, c := range []Cluster{
			{Name: "shop", Addresses: []string{"db.internal:6477"}, CAFile: "shop-ca.pem"},
			{Name: "events", Addresses: []string{"db.internal:6476"}, CAFile: "events-ca.pem", ClusterMode: true},
		} {
			program, err := Client(library, c, c.Name)
			must(t, err)
			want += fmt.Sprintf("\n`redoubt cluster connection %s --client %s`:\n\n```%s\n%s```\n", c.Name, library, languages[library], program)
		}
	}
	if *update {
		must(t, os.WriteFile(path, []byte(want), 0o644))
	} else if string(page) != want {
		t.Errorf("%s is out of date: run this test with -update", path)
	}
}

func TestTextStaysText(t *testing.T) {
	const text = "\"\\u0022\n\r\a$x%h😀"
	const escaped = `"\"\\u0022\n\r`
	c := Cluster{Name: "shop", CAFile: text}
	for name, want := range map[string]string{
		"redis-py": escaped + `\a$x%h\U0001f600`, "go-redis": escaped + `\a$x%h\U0001f600`,
		"ioredis": escaped + `\u0007$x%h\ud83d\ude00`, "lettuce": escaped + `\u0007$x%h\ud83d\ude00`,
		"compose": escaped + `\a$$x%h\U0001f600`, "kubernetes": escaped + `\a$$x%h\U0001f600`,
		Systemd: escaped + `\a$$x%%h\U0001f600`,
	} {
		for _, c.ClusterMode = range []bool{false, true} {
			for _, c.Addresses = range [][]string{{text + ":1"}, {text + ":1", "[::1]:1"}} {
				write := Client
				if slices.Contains(Sidecars, name) {
					write = Sidecar
				}
				got, err := write(name, c, text)
				must(t, err)
				if !strings.Contains(got, want) || strings.Contains(got, "😀") {
					t.Errorf("%s has raw text, or lacks %s:\n%s", name, want, got)
				}
			}
		}
	}
}

// An unused import would keep a Go program from compiling.
func TestVariantsOfTheGoProgram(t *testing.T) {
	for bits := range 16 {
		c := Cluster{Addresses: []string{"a:1", "b:1"}[bits&1:], ClusterMode: bits&2 != 0, CAFile: strings.Repeat("c", bits&4)}
		got, err := Client("go-redis", c, strings.Repeat("u", bits&8))
		must(t, err)
		if formatted, err := format.Source([]byte(got)); string(formatted) != got {
			t.Errorf("not formatted: %v\n%s", err, got)
		}
		for _, name := range []string{"os", "tls", "x509"} {
			if strings.Contains(got, name+"\"\n") != strings.Contains(got, " "+name+".") {
				t.Errorf("the import of %s does not match its use:\n%s", name, got)
			}
		}
	}
}

func TestContainersMountTheirCA(t *testing.T) {
	for kind, mount := range map[string]string{
		"compose":    "source:./a: b.pem target:/etc/redoubt-sidecar/shop-ca.pem",
		"kubernetes": "mountPath:/etc/redoubt-sidecar name:redoubt-shop-ca",
	} {
		for ca, flag := range map[string]string{"": "", "a: b.pem": " --node-ca /etc/redoubt-sidecar/shop-ca.pem"} {
			text, err := Sidecar(kind, Cluster{Name: "shop", Addresses: []string{"a:1", "b:1"}, ClusterMode: true, CAFile: ca}, "image")
			must(t, err)
			var parsed any
			must(t, yaml.Unmarshal([]byte(text), &parsed))
			got := fmt.Sprint(parsed)
			if !strings.Contains(got, "[relay --nodes a:1,b:1"+flag+" --shard-port 7000 --maxclients 0") || strings.Contains(got, mount) != (ca != "") {
				t.Errorf("%s with the CA %q: %s", kind, ca, got)
			}
		}
	}
}

// An application in the relay's network namespace could publish no ports, and would lose its network when the relay restarts.
func TestComposeRelayIsAnOrdinaryService(t *testing.T) {
	for sharded, want := range map[bool]string{false: " --listen :6379", true: " --listen :6379 --shard-host redoubt-shop"} {
		text, err := Sidecar("compose", Cluster{Name: "shop", Addresses: []string{"a:1"}, ClusterMode: sharded}, "image")
		must(t, err)
		var file struct {
			Services map[string]struct{ Command, Networks, Ports []string }
			Networks map[string]struct{ Internal bool }
		}
		must(t, yaml.Unmarshal([]byte(text), &file))

		relay := file.Services["redoubt-shop"]
		network, declared := file.Networks["redoubt-shop"]
		if !strings.HasSuffix(strings.Join(relay.Command, " "), want) || strings.Contains(text, "network_mode") {
			t.Errorf("the application cannot reach the relay by its name:\n%s", text)
		}
		if !slices.Equal(relay.Networks, []string{"redoubt-shop"}) || len(relay.Ports) > 0 || !declared || network.Internal {
			t.Errorf("the relay needs a private network with a route to the servers:\n%s", text)
		}
	}
}

func TestKubernetesSidecarMountsItsToken(t *testing.T) {
	text, err := Sidecar(Kubernetes, Cluster{Name: "shop", Addresses: []string{"a:1"}, CAFile: "ca.pem", Login: &Login{User: "app", Audience: "a: {b}"}}, "image")
	must(t, err)
	var parsed any
	must(t, yaml.Unmarshal([]byte(text), &parsed))
	for _, want := range []string{
		"--login-user app --login-token-file /run/redoubt-sidecar/token]",
		"mountPath:/run/redoubt-sidecar name:redoubt-shop-token",
		"name:redoubt-shop-token projected:map[sources:[map[serviceAccountToken:map[audience:a: {b} expirationSeconds:3600 path:token]",
		"configMap:map[name:redoubt-shop-ca]",
	} {
		if got := fmt.Sprint(parsed); !strings.Contains(got, want) {
			t.Errorf("no %q in %s", want, got)
		}
	}
}
