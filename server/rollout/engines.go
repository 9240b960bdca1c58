package rollout

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/home"
)

// Engines is the directory of the programs that the agent runs nodes with.
type Engines struct{ dir, version string }

// Own returns the copy of the running program.
func (e Engines) Own() string { return filepath.Join(e.dir, e.version) }

// InstallEngine keeps a copy of the running program, so that installing another changes nothing until a restart.
func InstallEngine(dir home.Dir, program, version string) (Engines, error) {
	e, temp := Engines{dir.Path(home.Engines), version}, dir.Path(home.Engines, ".new")
	program, err := filepath.EvalSymlinks(program)
	if err = cmp.Or(err, os.RemoveAll(temp)); err != nil {
		return e, err
	}
	defer os.Remove(temp) // a rename between two links to one file leaves both
	// systemd gives all files in the default directory to the unit's user, who must not own the installed program.
	if dir == home.Default || os.Link(program, temp) != nil {
		if err := copyProgram(program, temp); err != nil {
			return e, fmt.Errorf("copy this program: %w", err)
		}
	}
	return e, os.Rename(temp, e.Own())
}

func copyProgram(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o700)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Sync(), out.Close())
}

// offer makes the directory hold the versions in use. This program stands in for an older version that the machine
// never had, which the log's format level makes safe. Other versions are deleted, except previous ones, which a
// rollback needs. Those get no stand-in.
func (e Engines) offer(inUse, previous []string) error {
	for _, version := range inUse {
		if spec.CheckEngineVersion(version) == nil && supersedes(e.version, version) {
			if err := os.Link(e.Own(), filepath.Join(e.dir, version)); err != nil && !errors.Is(err, fs.ErrExist) {
				return err
			}
		}
	}
	files, err := os.ReadDir(e.dir)
	for _, f := range files {
		if f.Name() != e.version && !slices.Contains(inUse, f.Name()) && !slices.Contains(previous, f.Name()) {
			err = errors.Join(err, os.Remove(filepath.Join(e.dir, f.Name())))
		}
	}
	return err
}

// supersedes reports whether nodes of version old can move to version next.
func supersedes(next, old string) bool { return next != old && spec.CompareEngines(next, old) >= 0 }

func versionsInUse(clusters []wire.Resource[spec.Cluster]) (all, previous []string) {
	for _, c := range clusters {
		status := StatusOf(c)
		previous = append(previous, status.Upgrade.PreviousEngineVersion)
		all = append(all, c.Spec.EngineVersion, status.EngineVersion)
		for _, shard := range status.Shards {
			for _, n := range shard.Nodes {
				all = append(all, n.Engine)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all), previous
}
