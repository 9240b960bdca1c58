package golden

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// What the data of each release has beside the cluster of dev itself.
const (
	Cluster  = "shop"
	User     = "app"
	Password = "only for this test"
)

// Files of a release.
const (
	dataFile      = "data.tar.gz"    // a dev's folder
	devFile       = "dev.txt"        // questions to dev's own cluster, and the answers
	clusterFile   = "cluster.txt"    // the same of Cluster
	recoveredFile = "recovered.txt"  // the same of dev's own, rebuilt from segments alone
	resourcesFile = "resources.json" // what the API says there is
	surfaceFile   = "surface.txt"    // what people and programs see
)

// resources are the API's lists of what is stored.
var resources = []string{"/v1/clusters", "/v1/users", "/v1/acls", "/v1/parameter-groups", "/v1/snapshots"}

// Release is what a released version stored and answered.
type Release struct {
	Name string
	Dir  string
	t    testenv.TB
}

// Open returns the release of that name.
func Open(t testenv.TB, name string) *Release {
	t.Helper()
	return &Release{Name: name, Dir: filepath.Join(testenv.Root(t), "test", "golden", "testdata", name), t: t}
}

// Releases are all that there are.
func Releases(t testenv.TB) (all []*Release) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(testenv.Root(t), "test", "golden", "testdata", "*", dataFile))
	if err != nil || len(files) == 0 {
		t.Fatalf("no release in testdata: %v", err)
	}
	for _, file := range files {
		all = append(all, Open(t, filepath.Base(filepath.Dir(file))))
	}
	return all
}

// Read returns a file of the release.
func (r *Release) Read(name string) string {
	r.t.Helper()
	b, err := os.ReadFile(filepath.Join(r.Dir, name))
	if err != nil {
		r.t.Fatalf("%v", err)
	}
	return string(b)
}

// Source unpacks the release's source from the clone's history.
func (r *Release) Source() (dir string) {
	r.t.Helper()
	testenv.NeedsPrograms(r.t)
	dir = r.t.TempDir()
	archive := filepath.Join(dir, "source.tar")
	for _, args := range [][]string{
		{"git", "-C", testenv.Root(r.t), "archive", "--output", archive, r.Name},
		{"tar", "-C", dir, "-xf", archive},
	} {
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			r.t.Fatalf("%v: %v (a clone without its history needs `git fetch --unshallow`)\n%s", args, err, out)
		}
	}
	return dir
}

// Start unpacks the data and starts a program's dev on it.
func (r *Release) Start(t testenv.TB, program string, flags ...string) *Laptop {
	t.Helper()
	dir := t.TempDir()
	if err := Unpack(filepath.Join(r.Dir, dataFile), dir); err != nil {
		t.Fatalf("%v", err)
	}
	return StartLaptop(t, program, dir, MovePorts(t, dir), flags...)
}

// Recover unpacks the segments of dev's own cluster, and nothing else, and has a
// program's dev rebuild the data from them.
func (r *Release) Recover(t testenv.TB, program string) *Laptop {
	t.Helper()
	dir := t.TempDir()
	if err := Unpack(filepath.Join(r.Dir, dataFile), dir, "etcd", "hosts", "s3/redoubt/dev/snapshots"); err != nil {
		t.Fatalf("%v", err)
	}
	return StartLaptop(t, program, dir, Ports(t), "--recover")
}

// Record writes down what the release's own program answers, and what its users see. Its
// source is in a folder.
func (r *Release) Record(program, source string) error {
	tools, err := r.Install(source, program)
	if err != nil {
		return err
	}
	l := r.Start(r.t, program)
	err = errors.Join(
		r.record(devFile, l.Databases(), Over, digest),
		r.record(clusterFile, l.Cluster(Cluster, User, Password)),
		r.write(resourcesFile, l.Resources()),
	)
	surface, failed := r.Surface(l, tools) // the scripts change what is there
	err = errors.Join(err, errors.Join(slices.Collect(maps.Values(failed))...), r.write(surfaceFile, surface.String()))
	l.Stop()
	l = r.Recover(r.t, program)
	err = errors.Join(err, r.record(recoveredFile, l.Databases(), Over, digest))
	l.Stop()
	return err
}

func (r *Release) record(name string, d Databases, more ...Question) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	questions, err := d.Questions(ctx)
	if err != nil {
		return err
	}
	answers, err := d.Ask(ctx, append(more, questions...))
	if err != nil {
		return err
	}
	return r.write(name, FormatTranscript(answers))
}

func (r *Release) write(name, text string) error {
	return os.WriteFile(filepath.Join(r.Dir, name), []byte(text), 0o644)
}

// Resources is what the API's lists say, as one JSON object by path.
func (l *Laptop) Resources() string {
	l.t.Helper()
	all := map[string]json.RawMessage{}
	for _, path := range resources {
		code, answer := l.API("GET", path, "")
		if code != 200 {
			l.t.Fatalf("GET %s: %d %s", path, code, answer)
		}
		all[path] = json.RawMessage(answer)
	}
	b, err := json.MarshalIndent(all, "", "  ")
	if err != nil {
		l.t.Fatalf("%v", err)
	}
	return fmt.Sprintf("%s\n", b)
}
