package release

import (
	"context"
	"debug/elf"
	"encoding/json"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

var whole = flag.Bool("whole", false, "build real releases, and run them under systemd and runc; needs root")

const (
	patience = 5 * time.Minute
	platform = "linux_" + runtime.GOARCH
)

// release is a folder as `make dist` leaves it.
type release struct{ dir, version string }

func (r release) file(name, end string) string {
	return filepath.Join(r.dir, name+"_"+r.version+"_"+end)
}

func (r release) packages(format string) []string {
	return []string{r.file("redoubt", runtime.GOARCH+"."+format), r.file("redoubt-etcd", runtime.GOARCH+"."+format)}
}

func TestRelease(t *testing.T) {
	testenv.NeedsPrograms(t)
	dir := t.TempDir()
	old, next := release{filepath.Join(dir, "old"), "1.9.10"}, release{filepath.Join(dir, "next"), "1.10.0"}
	beside := func(name string, test func(*testing.T)) {
		t.Run(name, func(t *testing.T) { t.Parallel(); test(t) })
	}
	if *whole {
		build(t, old, "deb rpm")
		build(t, next, "")
		for _, format := range []string{"deb", "rpm"} {
			beside(format, func(t *testing.T) { life(t, old, next, func() machine { return boot(t, dir, format) }) })
		}
	} else {
		pack(t, old, "deb")
		pack(t, next, "")
		beside("deb", func(t *testing.T) { life(t, old, next, func() machine { return newFolder(t) }) })
	}
	beside("checksums", func(t *testing.T) { checksums(t, next) })
	beside("program", func(t *testing.T) { program(t, next) })
	beside("provider", func(t *testing.T) { provider(t, next) })
	beside("files", func(t *testing.T) { files(t, next) })
	beside("image", func(t *testing.T) { image(t, next) })
}

// build makes parts of a release as `make dist` does; "": all.
func build(t *testing.T, r release, parts string) {
	run(t, "env", "VERSION="+r.version, "PLATFORMS=linux/"+runtime.GOARCH, "PARTS="+parts, script(t, "dist"), r.dir)
}

// pack is build with the programs of the other tests.
func pack(t *testing.T, r release, parts string) {
	packProgram(t, r, parts, testenv.RedoubtOfVersion(t, t.TempDir(), "v"+r.version))
}

// packProgram is pack with a given redoubt, whose file it takes.
func packProgram(t *testing.T, r release, parts, program string) {
	dir := filepath.Join(t.TempDir(), platform)
	write(t, filepath.Join(dir, "NOTICES"), "licences\n")
	check(t, os.Rename(program, filepath.Join(dir, "redoubt")))
	run(t, "cp", testenv.Tool(t, "etcd"), testenv.Tool(t, "etcdctl"), dir)
	if parts == "" || strings.Contains(parts, "provider") {
		run(t, "cp", testenv.Build{Program: "terraform-provider-redoubt"}.Binary(t), dir)
	}
	run(t, "env", "LEVEL=0", "PARTS="+parts, script(t, "pack"), r.version, r.dir, dir)
}

// The release workflow uploads only files, and SHA256SUMS must describe those.
func TestFlatReleaseMatchesItsChecksums(t *testing.T) {
	testenv.Tool(t, "pigz")
	r, dir := release{filepath.Join(t.TempDir(), "dist"), "1.10.0"}, filepath.Join(t.TempDir(), platform)
	write(t, filepath.Join(dir, "terraform-provider-redoubt"), "a provider\n")
	check(t, os.Symlink(testenv.Redoubt(t), filepath.Join(dir, "redoubt")))
	run(t, "env", "FLAT=1", "PARTS=provider sums", script(t, "pack"), r.version, r.dir, dir)
	checksums(t, r)
	if left := run(t, "find", r.dir, "-mindepth", "1", "-type", "d"); left != "" {
		t.Errorf("the release has directories:\n%s", left)
	}
	contains(t, run(t, "tar", "--list", "--file", filepath.Join(r.dir, "terraform.tar.gz")), "terraform/terraform.local/", "terraform-provider-redoubt_v1.10.0")
}

func checksums(t *testing.T, r release) {
	checked := run(t, "env", "--chdir", r.dir, "LC_ALL=C", "sha256sum", "--check", "SHA256SUMS")
	check(t, fs.WalkDir(os.DirFS(r.dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && path != "SHA256SUMS" {
			contains(t, checked, path+": OK")
		}
		return err
	}))
}

func program(t *testing.T, r release) {
	path := r.file("redoubt", platform)
	contains(t, run(t, path, "version"), "redoubt  v"+r.version+"\n")
	contains(t, run(t, path, "version", "--json"), `"version": "v`+r.version+`"`)

	sbom := read(t, path+".cdx.json")
	sum, _, _ := strings.Cut(run(t, "sha256sum", path), " ")
	contains(t, sbom, sum, "pkg:golang/stdlib@1.", "terraform-plugin-framework@", "etcdctl/v3@v3.")
	for line := range strings.Lines(run(t, "go", "version", "-m", path)) {
		if f := strings.Fields(line); f[0] == "dep" {
			contains(t, sbom, `"pkg:golang/`+f[1]+"@"+strings.ReplaceAll(f[2], "+", "%2B")+`"`)
		}
	}
	if *whole {
		contains(t, run(t, path, "version"), "\ncommit   "+run(t, "git", "-C", testenv.Root(t), "rev-parse", "HEAD")[:8])
		contains(t, read(t, path+".notices.txt"), "==== Go: LICENSE", "==== go.etcd.io/etcd/server/v3@", "Apache License")
		f, err := elf.Open(path)
		check(t, err)
		defer f.Close()
		if f.Section(".interp") != nil {
			t.Error("the program is not static")
		}
	}
}

// provider uses the mirror with the settings that the manual shows.
func provider(t *testing.T, r release) {
	dir := t.TempDir()
	write(t, dir+"/rc", terraformSettings(t, r.dir))
	write(t, dir+"/main.tf.json", `{"terraform": {"required_providers": {"redoubt": {"source": "terraform.local/redoubtdb/redoubt"}}}}`)
	terraform := []string{"env", "CHECKPOINT_DISABLE=1", "TF_CLI_CONFIG_FILE=" + dir + "/rc", testenv.Tool(t, "terraform"), "-chdir=" + dir}
	contains(t, run(t, append(terraform, "init", "-no-color")...), "redoubt v"+r.version)
	contains(t, run(t, append(terraform, "providers", "schema", "-json")...), `"redoubt_cluster"`)
}

// files: systemd and bash take what the debs have for them, and the rpms have the same.
func files(t *testing.T, r release) {
	root := t.TempDir()
	for _, deb := range r.packages("deb") {
		run(t, "dpkg-deb", "--extract", deb, root)
	}
	rpms := run(t, append([]string{testenv.Tool(t, "rpm"), "--dbpath", t.TempDir(), "--query", "--list", "--package"}, r.packages("rpm")...)...)
	contains(t, rpms, "/usr/share/redoubt/monitoring/alerts.yml\n")
	for path := range strings.Lines(run(t, "find", root, "-type", "f", "-printf", `/%P\n`)) {
		contains(t, rpms, strings.Replace(path, "zsh/vendor-completions", "zsh/site-functions", 1))
	}
	contains(t, run(t, "bash", "-ec", `. "$0"; complete -p redoubt`, root+"/usr/share/bash-completion/completions/redoubt"), "__start_redoubt")

	write(t, root+"/usr/lib/systemd/system/sysinit.target", "[Unit]\n")
	if said := run(t, testenv.Tool(t, "systemd-analyze"), "verify", "--root", root, etcdUnit, controlUnit, agentUnit, "redoubt-server.service", "redoubt-shutdown.service", "redoubt-mirror.service", "redoubt-node@n.service"); strings.Contains(said, "redoubt") {
		t.Errorf("systemd says of the units:\n%s", said)
	}

	needrestartSkips(t, root+"/etc/needrestart/conf.d/redoubt.conf",
		"redoubt-server.service", "redoubt-sidecar-shop.service", controlUnit, agentUnit, "redoubt-mirror.service", "redoubt-node@n.service")
	needrestartSkips(t, root+"/etc/needrestart/conf.d/redoubt-etcd.conf", etcdUnit)
}

// needrestartSkips evaluates a file as needrestart does. It must exempt the units and no others, and keep earlier exemptions.
func needrestartSkips(t *testing.T, file string, units ...string) {
	const restarted = `my %nrconf = (override_rc => {qr(^dbus) => 0});
		eval do { local(@ARGV, $/) = shift; <> };
		die $@ if $@;
		for my $unit (@ARGV) {
			my ($match) = grep { $unit =~ /$_/ } keys %{$nrconf{override_rc}};
			print "$unit\n" if !defined $match || $nrconf{override_rc}{$match};
		}`
	got := run(t, append([]string{"perl", "-Mstrict", "-e", restarted, file, "dbus.service", "cron.service"}, units...)...)
	if strings.TrimSpace(got) != "cron.service" {
		t.Errorf("with %s, needrestart restarts:\n%s", file, got)
	}
}

// image runs a node as the image says. Only with -whole is that in a container, which needs root.
func image(t *testing.T, r release) {
	dir, archive := t.TempDir(), "oci-archive:"+r.file("redoubt", "image.tar")+":"+r.version
	bundle, skopeo := dir+"/bundle", testenv.Tool(t, "skopeo")
	run(t, skopeo, "--tmpdir", dir, "copy", archive, "oci:"+dir+"/oci:this")
	run(t, testenv.Tool(t, "umoci"), "unpack", fmt.Sprint("--rootless=", !*whole), "--image", dir+"/oci:this", bundle)
	var described struct {
		Config struct {
			User, StopSignal     string
			Entrypoint, Cmd, Env []string
			Healthcheck          struct{ Test []string }
		}
	}
	check(t, json.Unmarshal([]byte(run(t, skopeo, "inspect", "--config", "--raw", "oci:"+dir+"/oci:this")), &described))
	c := described.Config
	if c.User != "65532:65532" || c.StopSignal != "SIGTERM" {
		t.Errorf("the image has %+v", c)
	}
	contains(t, read(t, bundle+"/rootfs/etc/ssl/certs/ca-certificates.crt"), "BEGIN CERTIFICATE")

	etcd, s3, addr := stores.StartEtcd(t, 1, stores.EtcdOptions{}), stores.StartVersityGW(t), testenv.FreeAddr(t)
	env := append(s3.Env(), "AWS_EC2_METADATA_DISABLED=true", "REDOUBT_CLUSTER=shop", "REDOUBT_NODE_ID=n", "REDOUBT_ETCD="+etcd.Endpoints()[0],
		"REDOUBT_STORE="+s3.URL("image"), "REDOUBT_STORE_ENDPOINT="+s3.Endpoint, "REDOUBT_STORE_PATH_STYLE=true",
		"REDOUBT_LISTEN="+testenv.FreeAddr(t), "REDOUBT_PRIMARY_LISTEN="+addr, "REDOUBT_METRICS_LISTEN="+testenv.FreeAddr(t))
	inside := func(args ...string) []string {
		return slices.Concat([]string{"env"}, c.Env, env, []string{bundle + "/rootfs" + args[0]}, args[1:])
	}
	start := inside(append(c.Entrypoint, c.Cmd...)...)
	if *whole {
		runc, name := []string{testenv.Tool(t, "runc"), "--root", dir + "/runc"}, fmt.Sprint("redoubt-", os.Getpid())
		const edit = `.process.terminal = false | .process.env += $ARGS.positional | del(.linux.namespaces[] | select(.type == "network"))`
		write(t, bundle+"/config.json", run(t, append([]string{"jq", edit, bundle + "/config.json", "--args"}, env...)...))
		inside = func(args ...string) []string { return slices.Concat(runc, []string{"exec", name}, args) }
		start = append(runc, "run", "--bundle", bundle, name)
		defer func() { run(t, append(runc, "delete", "--force", name)...) }()
	}
	node := testenv.Start(t, testenv.Command{Name: "image", Path: start[0], Args: start[1:], Forbid: testenv.RedoubtForbid})
	check(t, node.Ready(patience, func(ctx context.Context) error {
		_, err := try(ctx, inside(c.Healthcheck.Test[1:]...)...)
		return err
	}))
	await(t, "OK", testenv.Tool(t, "redis-cli"), "-u", "redis://"+addr, "set", "k", "v")
	run(t, inside("/usr/bin/redoubt", "snapshot", "create")...)
	contains(t, run(t, inside("/usr/bin/etcd", "--version")...), "etcd Version: 3.")
	if code := node.Terminate(patience); code != 0 {
		t.Errorf("exit code %d after SIGTERM", code)
	}
}
