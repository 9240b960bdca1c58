package golden

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// programs is the folder with what users wrote for a release: scripts, each with the files
// that it needs, and a Go program.
const programs = "programs"

// scriptPatience ends a script that hangs. One runs dozens of commands, and several read every segment.
const scriptPatience = 5 * patience

// Tools is a version as its users have it installed.
type Tools struct {
	bin    string // folder with redoubt, and with the Go program, built with its packages
	mirror string // where terraform init finds the provider
}

// Install builds a version from its source. Where that is not this one, it gets the
// release's Go program first.
func (r *Release) Install(source, redoubt string) (Tools, error) {
	root, scratch := testenv.Root(r.t), r.t.TempDir()
	t := Tools{bin: filepath.Join(scratch, "bin"), mirror: filepath.Join(scratch, "mirror")}
	folder, err := filepath.Rel(root, filepath.Join(r.Dir, programs))
	if err != nil {
		return t, err
	}
	if source != root {
		if err := os.CopyFS(filepath.Join(source, folder), os.DirFS(filepath.Join(root, folder))); err != nil && !errors.Is(err, fs.ErrExist) {
			return t, err
		}
	}
	if err := errors.Join(os.Mkdir(t.bin, 0o755), os.Symlink(redoubt, filepath.Join(t.bin, "redoubt"))); err != nil {
		return t, err
	}
	program, provider := testenv.BuildAsReleased("-o", filepath.Join(t.bin, "program"), "./"+folder), exec.Command("scripts/install-provider", t.mirror)
	provider.Env = program.Env // other settings would compile every dependency again
	for _, cmd := range []*exec.Cmd{program, provider} {
		cmd.Dir = source
		if out, err := cmd.CombinedOutput(); err != nil {
			return t, fmt.Errorf("%s: %w\n%s", cmd, err, out)
		}
	}
	return t, nil
}

// run runs a script of the release beside a dev and an empty redis-server, and returns what it prints.
// A script that mentions SPARE_ETCD also gets an empty etcd, and one that mentions STANDBY_DIR a standby of the dev.
// One named empty-* gets a new dev, which has enough ports for the endpoint of a cluster in cluster mode.
func (r *Release) run(l *Laptop, tools Tools, script string) ([]byte, error) {
	if strings.HasPrefix(script, "empty-") {
		const ports = 30
		first := testenv.FreePorts(l.t, ports)
		l = StartLaptop(l.t, l.Program, l.t.TempDir(), first, "--replicas", "0", "--node-ports", fmt.Sprintf("%d-%d", first, first+ports-1))
		defer l.Stop()
	}
	dir := r.t.TempDir()
	token, err := os.ReadFile(l.Endpoints.API.TokenFile)
	if err != nil {
		return nil, err
	}
	config := fmt.Sprintf("provider_installation {\n  filesystem_mirror {\n    path = %q\n  }\n}\n", tools.mirror)
	if err := errors.Join(
		os.CopyFS(dir, os.DirFS(filepath.Join(r.Dir, programs))),
		os.WriteFile(filepath.Join(dir, "terraform.rc"), []byte(config), 0o600),
	); err != nil {
		return nil, err
	}
	source := testenv.StartRedis(r.t, "--repl-diskless-sync-delay", "0")
	defer source.Kill()
	text, spareEtcd, standbyDir := r.Read(filepath.Join(programs, script)), "", ""
	if strings.Contains(text, "STANDBY_DIR") {
		standbyDir = l.t.TempDir()
		standby := StartLaptop(l.t, l.Program, standbyDir, Ports(l.t), "--replicas", "0", "--standby-of", l.Dir)
		defer standby.Stop()
	}
	if strings.Contains(text, "SPARE_ETCD") {
		spareEtcd = stores.StartEtcd(l.t, 1, stores.EtcdOptions{}).Endpoints()[0]
	}
	ctx, cancel := context.WithTimeout(context.Background(), scriptPatience)
	defer cancel()
	out, code, err := testenv.Run(ctx, testenv.Command{
		Name: script, Path: "/bin/bash", Args: []string{"-c", "set -euo pipefail; . ./" + script + " >printed"}, Dir: dir, Forbid: testenv.RedoubtForbid,
		Env: append([]string{
			"PATH=" + tools.bin + ":" + os.Getenv("PATH"), "REDOUBT_DIR=" + l.Dir,
			"REDOUBT_API=" + l.Endpoints.API.URL, "REDOUBT_API_CA=" + l.Endpoints.API.CAFile, "REDOUBT_TOKEN=" + strings.TrimSpace(string(token)),
			"ETCD=" + l.Etcd[0], "S3=" + l.S3.Endpoint, "AWS_ACCESS_KEY_ID=" + l.S3.AccessKey, "AWS_SECRET_ACCESS_KEY=" + l.S3.SecretKey,
			"REDIS=redis://" + source.Addr, "SPARE_ETCD=" + spareEtcd, "STANDBY_DIR=" + standbyDir,
			"TF_CLI_CONFIG_FILE=" + filepath.Join(dir, "terraform.rc"), "CHECKPOINT_DISABLE=1",
		}, environment...),
	})
	if err == nil && code != 0 {
		err = fmt.Errorf("exit code %d", code)
	}
	printed, readErr := os.ReadFile(filepath.Join(dir, "printed"))
	if err = errors.Join(err, readErr); err != nil {
		return nil, fmt.Errorf("%s: %w\n%s\nafter it printed\n%s", script, err, out, bytes.TrimSpace(printed[max(0, len(printed)-2000):]))
	}
	return printed, nil
}

// Surface is what users of the release see of a version that a dev runs: its commands,
// metrics and so on, and what their own programs get. Of what failed, such as a script, it
// has nothing.
func (r *Release) Surface(l *Laptop, tools Tools) (s Surface, failed map[string]error) {
	s, failed = Surface{}, map[string]error{}
	note := func(what string, err error) {
		if err != nil {
			failed[what] = err
		}
	}
	s.addCommands(r.t, l.Program)
	scripts, err := filepath.Glob(filepath.Join(r.Dir, programs, "*.sh"))
	note(programs, err)
	for _, script := range scripts {
		script = filepath.Base(script)
		printed, err := r.run(l, tools, script)
		note(script, errors.Join(err, s.addPrinted(script, printed)))
	}
	// Some metrics are there once it has happened what they count.
	note("metric", s.addMetrics(l))
	note("INFO", s.addInfo(l))
	note("API", s.addOpenAPI(l))
	return s, failed
}
