package cli

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/keytest"
)

func TestCopyIsVerifiedWithoutEtcd(t *testing.T) {
	t.Parallel()
	c, key := newClusterWithoutEtcd(t), keytest.File(t)
	c.newEtcd(t)
	aof := clitest.ConfFile(t, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n")
	mustCLI(t, "snapshot", "import", aof, "--name", "monday", "--config", c.config, "--encryption-key", key) // which implies --encrypt-snapshots
	mustCLI(t, "snapshot", "copy", "monday", "--config", c.config, "--to", "s3://shop-redoubt/archive", "--to-endpoint", c.s3.URL(), "--to-path-style")
	verify := []string{"snapshot", "verify", "monday", "--cluster", "shop", "--store", "s3://shop-redoubt/archive", "--store-endpoint", c.s3.URL(), "--store-path-style"}
	for _, c := range []struct {
		flags []string
		code  int
		want  []string
	}{
		{[]string{"--encryption-key", key}, exit.OK, []string{"monday: ok", "1 key", "the log head in etcd was not checked"}},
		{[]string{"--encryption-key", key, "--replay"}, exit.Usage, []string{"--replay needs --etcd"}},
		{nil, exit.Usage, []string{"encryption-key"}},
	} {
		stdout, stderr, code := cli(t, append(verify, c.flags...)...)
		if clitest.WantContains(t, "verify", stdout+stderr, c.want...); code != c.code {
			t.Errorf("%v: exit code %d", c.flags, code)
		}
	}
}

func TestRepeatedCopyChecksTheFiles(t *testing.T) {
	t.Parallel()
	c := newClusterWithoutEtcd(t)
	c.newEtcd(t)
	mustCLI(t, "snapshot", "import", clitest.ConfFile(t, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n"), "--name", "monday", "--config", c.config)
	copyIt := []string{"snapshot", "copy", "monday", "--config", c.config, "--to", "s3://shop-redoubt/archive", "--to-endpoint", c.s3.URL(), "--to-path-style"}
	mustCLI(t, copyIt...)
	mustCLI(t, copyIt...)
	archive := c.folder(t, "archive")
	const file = "snapshots/monday/0002.rdb"
	if err := archive.Put(t.Context(), file, []byte("damaged"), s3segments.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	if stdout, stderr, code := cli(t, copyIt...); code == exit.OK || !strings.Contains(stderr, file) {
		t.Errorf("the copy onto a damaged file exits with %d: %s%s", code, stdout, stderr)
	}
	if err := archive.Delete(t.Context(), file); err != nil {
		t.Fatal(err)
	}
	mustCLI(t, copyIt...)
	mustCLI(t, "snapshot", "verify", "monday", "--cluster", "shop", "--store", "s3://shop-redoubt/archive", "--store-endpoint", c.s3.URL(), "--store-path-style")
}

func TestCopyErrorsNameTheSide(t *testing.T) {
	t.Parallel()
	c := newClusterWithoutEtcd(t)
	c.newEtcd(t)
	mustCLI(t, "snapshot", "import", clitest.ConfFile(t, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n"), "--name", "monday", "--config", c.config)
	for args, want := range map[string]string{
		"monday --to s3://missing/archive":                                "destination s3://missing/archive/shop/: ",
		"monday --to s3://shop-redoubt/archive --store s3://missing/prod": "source s3://missing/prod/shop/: ",
		"friday --to s3://shop-redoubt/archive":                           "source s3://shop-redoubt/prod/shop/: ",
		"monday --to gs:/archive://":                                      "--to: invalid configuration: ",
	} {
		_, stderr, _ := cli(t, append([]string{"snapshot", "copy", "--config", c.config, "--to-endpoint", c.s3.URL(), "--to-path-style"}, strings.Fields(args)...)...)
		clitest.WantContains(t, args, stderr, want)
	}
}

// A scheduled check with a mistyped name must not look like that of a healthy cluster without snapshots.
func TestMistypedClusterIsPointedOut(t *testing.T) {
	t.Parallel()
	c := newClusterWithoutEtcd(t)
	c.newEtcd(t)
	mustCLI(t, "snapshot", "import", clitest.ConfFile(t, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n"), "--name", "monday", "--config", c.config)
	for _, args := range []string{"ls", "verify", "verify friday", "show friday", "create", "gc --dry-run"} {
		for cluster, want := range map[string]bool{"shop": false, "shpo": true} {
			_, stderr, _ := cli(t, append(strings.Fields("snapshot "+args), "--config", c.config, "--cluster", cluster)...)
			if strings.Contains(stderr, "nothing is stored for cluster "+cluster) != want {
				t.Errorf("snapshot %s --cluster %s: %q", args, cluster, stderr)
			}
		}
	}
	verify := []string{"snapshot", "verify", "--json", "--config", c.config}
	mustCLI(t, verify...)
	if stdout, stderr, code := cli(t, append(verify, "--cluster", "shpo")...); code != exit.NotFound {
		t.Errorf("the check of a mistyped cluster exits with %d: %s%s", code, stdout, stderr)
	}

	// A listing that fails does not show that the cluster exists.
	store, err := url.Parse(c.s3.URL())
	if err != nil {
		t.Fatal(err)
	}
	denying := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("prefix") == "prod/shpo/" {
			http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
			return
		}
		httputil.NewSingleHostReverseProxy(store).ServeHTTP(w, r)
	}))
	defer denying.Close()
	stdout, stderr, code := cli(t, append(verify, "--cluster", "shpo", "--store-endpoint", denying.URL)...)
	if code == exit.OK || !strings.Contains(stdout+stderr, "AccessDenied") {
		t.Errorf("the check exits with %d after a failed listing: %s%s", code, stdout, stderr)
	}
}

func TestServersKeyGoesOnlyToItsOwnEndpoint(t *testing.T) {
	own, dir := newClusterWithoutEtcd(t).s3.URL(), home.Dir(t.TempDir())
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("another endpoint has received %s", r.Header.Get("Authorization"))
		w.WriteHeader(http.StatusForbidden)
	}))
	defer other.Close()
	metadata := httptest.NewServer(http.NotFoundHandler())
	defer metadata.Close()
	for name, value := range map[string]string{
		home.Env: string(dir), "AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_EC2_METADATA_SERVICE_ENDPOINT": metadata.URL,
		"AWS_SHARED_CREDENTIALS_FILE": filepath.Join(t.TempDir(), "none"), "AWS_CONFIG_FILE": filepath.Join(t.TempDir(), "none"),
	} {
		t.Setenv(name, value)
	}
	state := home.State{Shared: home.Shared{Store: "s3://first/prod", StoreEndpoint: own, StorePathStyle: true}}
	state.View.Generation = 1
	if err := dir.Save(state); err != nil {
		t.Fatal(err)
	}
	if err := dir.SaveSecrets(home.Secrets{Env: map[string]string{"AWS_ACCESS_KEY_ID": testAccessKey, "AWS_SECRET_ACCESS_KEY": testSecretKey}}); err != nil {
		t.Fatal(err)
	}
	list := func(endpoint string, want ...string) {
		t.Helper()
		stdout, stderr, _ := cli(t, "snapshot", "ls", "--cluster", "shop", "--store", "s3://shop-redoubt/archive", "--store-endpoint", endpoint, "--store-path-style")
		clitest.WantContains(t, "ls at "+endpoint, stdout+stderr, want...)
	}
	list(own+"/", "There are no snapshots")
	list(other.URL, "no credentials", "saved key was not used", "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")

	t.Setenv("AWS_ACCESS_KEY_ID", "mine")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "wrong")
	list(own, "the credentials are from AWS_ACCESS_KEY_ID")
}
