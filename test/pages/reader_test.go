package pages

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// timeout bounds one example. The first one may compile the program.
const timeout = 8 * time.Minute

// devDefaults are the default ports of redoubt dev.
var devDefaults = [][2]string{
	{"port", "6379"}, {"primary-port", "6400"}, {"reader-port", "6401"},
	{"s3-port", "9000"}, {"api-port", "8443"}, {"tls-port", "7379"}, {"node-ports", "6500-6559"},
}

// reader follows a page as a user with two terminals would.
type reader struct {
	t       *testing.T
	ports   ports
	dir     string // the working directory
	bin     string // GOBIN
	scratch string
	env     []string
	dev     *testenv.Process // what runs in the first terminal, if anything
}

func newReader(t *testing.T) *reader {
	r := &reader{t: t, ports: freePorts(t), dir: t.TempDir(), bin: t.TempDir(), scratch: t.TempDir()}
	root := testenv.Root(t)
	var portFlags string
	for _, d := range devDefaults {
		portFlags += " --" + d[0] + " " + r.ports.replace(d[1])
	}
	for name, script := range map[string]string{
		// With --from-dir, dev picks free ports itself. The long lease keeps a busy machine from causing a failover.
		"redoubt": `if [[ $1 = dev && $* != *--from-dir* ]]; then set -- dev --lease-ttl 20s` + portFlags + ` "${@:2}"; fi
			exec "$GOBIN/redoubt" "$@"`,
		// redis-cli formats replies differently for a terminal.
		"redis-cli": fmt.Sprintf(`[[ /dev/stdout -ef $SCREEN ]] && export FAKETTY=1; exec %q "$@"`, testenv.Tool(t, "redis-cli")),
		"go":        fmt.Sprintf(`cd %q && exec %q "$@"`, root, testenv.Tool(t, "go")),
		"make":      fmt.Sprintf(`grep -q "^$1:" %q`, filepath.Join(root, "Makefile")),
	} {
		r.write(name, "#!/usr/bin/env bash\n"+script+"\n")
	}
	r.env = []string{
		"PATH=" + r.scratch + string(os.PathListSeparator) + os.Getenv("PATH"),
		"GOBIN=" + r.bin, "CGO_ENABLED=0", "GOFLAGS=-trimpath -buildvcs=false", // shares the build cache with other tests
		"REDOUBT_METRICS_LISTEN=127.0.0.1:" + r.ports["9121"],
		"NODE_PATH=" + filepath.Join(root, ".tools", "clients", "node_modules"),
		"SCREEN=" + filepath.Join(r.scratch, "screen"),
	}
	return r
}

func (r *reader) write(name, content string) string {
	path := filepath.Join(r.scratch, name)
	// A process forked while the file is open for writing would make it "text file busy".
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(path, []byte(content), 0o755); err != nil {
		r.t.Fatal(err)
	}
	return path
}

// follow runs all examples of a page, given by its path in the repository.
func (r *reader) follow(page string) {
	text, err := os.ReadFile(filepath.Join(testenv.Root(r.t), page))
	if err != nil {
		r.t.Fatal(err)
	}
	examples := parse(string(text))
	if len(examples) == 0 {
		r.t.Fatalf("%s has no examples", page)
	}
	defer r.interrupt() // if it were killed, dev would leave the nodes of its clusters running
	for _, e := range examples {
		if err := r.ports.check(e); err != nil {
			r.t.Fatalf("%v:\n%s", err, e.code)
		}
		if e.interrupt {
			r.interrupt()
		}
		r.run(e.language, r.ports.replace(e.code), r.ports.replace(e.output))
	}
}

const goProgram = `package main

import (
	"context"
	"log"

	"github.com/redis/go-redis/v9"
)

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
%s
	return nil
}
`

var (
	foregroundDev = regexp.MustCompile(`(?m)^redoubt dev[^&\n]*\n\z`)
	yamlKey       = regexp.MustCompile(`(?m)^([\w-]+):`)
)

func (r *reader) run(language, code, shown string) {
	var actual string
	switch language {
	case "sh":
		if dev := foregroundDev.FindString(code); dev != "" {
			r.shell(strings.TrimSuffix(code, dev))
			r.startDev(strings.TrimSpace(dev), shown)
			return
		}
		actual = r.shell(code)
	case "python":
		actual = r.shell(fmt.Sprintf("%q %q", testenv.Tool(r.t, "python3"), r.write("example.py", code)))
	case "js":
		actual = r.shell(fmt.Sprintf("%q %q", testenv.Tool(r.t, "node"), r.write("example.js", code)))
	case "go":
		actual = r.shell(fmt.Sprintf("go run %q", r.write("example.go", fmt.Sprintf(goProgram, code))))
	case "yaml":
		help := r.shell("redoubt node --help")
		for _, key := range yamlKey.FindAllStringSubmatch(code, -1) {
			if !strings.Contains(help, " --"+key[1]+" ") {
				r.t.Errorf("redoubt node has no setting %s", key[1])
			}
		}
	default:
		r.t.Fatalf("cannot run a block in language %q:\n%s", language, code)
	}
	if shown != "" && !matches(shown, actual) {
		r.t.Fatalf("%s\nprinted:\n%s\nbut the page shows:\n%s", code, actual, shown)
	}
}

// shell runs commands in the second terminal, waits for their background jobs and returns their standard output.
func (r *reader) shell(commands string) string {
	// Status 137 is what wait reports after kill -9.
	const before, after = `exec >> "$SCREEN"; trap '[ $? = 137 ] || { echo "failed: $BASH_COMMAND" >&2; failed=1; }' ERR`, `wait; exit ${failed:-0}`
	screen := r.write("screen", "")
	ctx, cancel := context.WithTimeout(r.t.Context(), timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, testenv.Tool(r.t, "bash"), "-c", before+"\n"+commands+"\n"+after)
	cmd.Dir, cmd.Env = r.dir, testenv.Env(r.env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	stderr, runErr := cmd.CombinedOutput()
	stdout, readErr := os.ReadFile(screen)
	if err := errors.Join(runErr, readErr); err != nil {
		r.t.Fatalf("%s\n%v\n%s%s", commands, err, stdout, stderr)
	}
	return string(stdout)
}

// startDev runs a command in the first terminal and waits for its banner.
func (r *reader) startDev(command, shown string) {
	if r.dev != nil {
		r.dev.Wait(testenv.Patience) // the page must have stopped it
	}
	screen := r.write("banner", "")
	r.dev = testenv.Start(r.t, testenv.Command{
		Name: "dev", Path: testenv.Tool(r.t, "bash"), Args: []string{"-c", fmt.Sprintf("exec %s > %q", command, screen)},
		Dir: r.dir, Env: r.env, Forbid: testenv.RedoubtForbid,
	})
	err := r.dev.Ready(testenv.Patience, func(context.Context) error {
		banner, err := os.ReadFile(screen)
		if err == nil && (len(banner) == 0 || shown != "" && !matches(shown, string(banner))) {
			return fmt.Errorf("it printed:\n%s\nbut the page shows:\n%s", banner, shown)
		}
		return err
	})
	if err != nil {
		r.t.Fatalf("%s: %v", command, err)
	}
}

// interrupt presses Ctrl-C in the first terminal.
func (r *reader) interrupt() {
	if r.dev == nil {
		return
	}
	if code := r.dev.Interrupt(testenv.Patience); code != 0 {
		r.t.Errorf("redoubt dev exited with code %d", code)
	}
	r.dev = nil
}

// checkDefaults compares the ports that the reader overrides with the program's real defaults.
func (r *reader) checkDefaults() {
	help := r.shell("redoubt dev --help; redoubt health --help")
	for _, d := range append(devDefaults, [2]string{"metrics-listen", "127.0.0.1:9121"}) {
		// A flag's description may continue on lines that do not start with another flag.
		if !regexp.MustCompile(`(?m)^ +--` + d[0] + ` (.|\n +[^ -])*\b` + d[1] + `\b`).MatchString(help) {
			r.t.Errorf("the pages assume that --%s defaults to %s, but the help does not say so", d[0], d[1])
		}
	}
}
