package testenv

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
)

// CompilerGC, in the environment of a build, trades memory for about a tenth of the compiler's CPU time.
const CompilerGC = "GOGC=400"

// BuildAsReleased is go build with the settings of a release. Tests of whole clusters and the static checks have
// the same, so etcd and the AWS SDK are compiled once for all of them. Like a release, the program has no
// symbols or DWARF, which take most of the linker's time.
func BuildAsReleased(args ...string) *exec.Cmd {
	cmd := exec.Command("go", append([]string{"build", "-trimpath", "-gcflags=all=", "-ldflags=-s -w", "-buildvcs=false"}, args...)...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", CompilerGC)
	return cmd
}

// A Build is one variant of a program in cmd/. Its other settings are the environment's.
type Build struct {
	Program string
	Race    bool
	Tags    []string
}

// Path returns the binary's path, relative to the module.
func (b Build) Path() string {
	kind := "test"
	if b.Race {
		kind = "race"
	}
	return filepath.Join("bin", strings.Join(append([]string{kind}, b.Tags...), "-"), b.Program)
}

// Args returns the go command's arguments. Linking is faster without DWARF.
func (b Build) Args() []string {
	return []string{
		"build", "-buildvcs=false", "-ldflags=-w", fmt.Sprint("-race=", b.Race), "-tags=" + strings.Join(b.Tags, ","),
		"-o", b.Path(), "./cmd/" + b.Program,
	}
}

// upToDateVar lists the paths of the binaries that the suite has built for this run.
const upToDateVar = "REDOUBT_TEST_UP_TO_DATE"

// UpToDate returns an entry for the environment of tests, with which they use these binaries as they are.
// The go command would take seconds in each process to find that nothing has changed.
func UpToDate(built []Build) string {
	var paths []string
	for _, b := range built {
		paths = append(paths, b.Path())
	}
	return upToDateVar + "=" + strings.Join(paths, " ")
}

// builds has a func() error for each path. A build takes minutes, so it must not block tests that use another.
var builds sync.Map

// Binary brings the binary up to date, once in each process, and returns its absolute path.
func (b Build) Binary(t TB) string {
	t.Helper()
	NeedsPrograms(t)
	root := Root(t)
	build, _ := builds.LoadOrStore(b.Path(), sync.OnceValue(func() error { return b.run(root) }))
	if err := build.(func() error)(); err != nil {
		t.Fatalf("build %s: %v", b.Path(), err)
	}
	return filepath.Join(root, b.Path())
}

func (b Build) run(root string) error {
	if slices.Contains(strings.Fields(os.Getenv(upToDateVar)), b.Path()) {
		return nil
	}

	lock, err := lockDir(filepath.Join(root, filepath.Dir(b.Path())))
	if err != nil {
		return err
	}
	defer lock.Close()
	cmd := exec.Command("go", b.Args()...)
	cmd.Dir, cmd.Env = root, append(os.Environ(), CompilerGC)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	return nil
}

// lockDir creates dir, and locks it against the tests of other packages until the file is closed.
func lockDir(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	lock, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		lock.Close()
		return nil, fmt.Errorf("lock %s: %w", lock.Name(), err)
	}
	return lock, nil
}
