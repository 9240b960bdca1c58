package machine

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/app/machine/home"
)

// engines is the directory of the programs that the agent runs nodes with.
type engines struct{ dir, version string }

func (e engines) own() string { return filepath.Join(e.dir, e.version) }

// installEngine keeps a copy of the running program, so that installing another changes nothing until a restart.
func installEngine(dir home.Dir, program, version string) (engines, error) {
	e, temp := engines{dir.Path(home.Engines), version}, dir.Path(home.Engines, ".new")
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
	return e, os.Rename(temp, e.own())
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
// never had, which the log's format level makes safe. Unused versions are deleted.
func (e engines) offer(inUse []string) error {
	for _, version := range inUse {
		if spec.CheckEngineVersion(version) == nil && supersedes(e.version, version) {
			if err := os.Link(e.own(), filepath.Join(e.dir, version)); err != nil && !errors.Is(err, fs.ErrExist) {
				return err
			}
		}
	}
	files, err := os.ReadDir(e.dir)
	for _, f := range files {
		if f.Name() != e.version && !slices.Contains(inUse, f.Name()) {
			err = errors.Join(err, os.Remove(filepath.Join(e.dir, f.Name())))
		}
	}
	return err
}

// supersedes reports whether nodes of version old can move to version next.
func supersedes(next, old string) bool { return next != old && spec.CompareEngines(next, old) >= 0 }

func versionsInUse(clusters []wire.Resource[spec.Cluster]) (all []string) {
	for _, c := range clusters {
		var status spec.ClusterStatus
		_ = json.Unmarshal(c.Status, &status) // a new cluster has none
		all = append(all, c.Spec.EngineVersion, status.EngineVersion)
		for _, shard := range status.Shards {
			for _, n := range shard.Nodes {
				all = append(all, n.Engine)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// tendEngines offers the versions that clusters use. On etcd's leader, it also upgrades the clusters once all machines
// run this version. Until then, a machine can go back to the previous one.
func (s *supervisor) tendEngines(ctx context.Context) (err error) {
	state := s.state()
	if s.status.Load().Problem != "" || state.View.Recovering {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	if s.resources == nil {
		if s.resources, err = store.Open(ctx, s.etcd, store.Options{}); err != nil {
			return err
		}
	}
	clusters, err := s.resources.Clusters.All(ctx) // the API would log each request
	if err != nil {
		return err
	}
	if err := s.engines.offer(versionsInUse(clusters)); err != nil {
		return err
	}
	clusters = slices.DeleteFunc(clusters, func(c wire.Resource[spec.Cluster]) bool {
		return c.Deleting != nil || !supersedes(s.engines.version, c.Spec.EngineVersion)
	})
	if len(clusters) == 0 || !leads(ctx, s.local) {
		return nil
	}
	if survey, _ := s.peers.Survey(ctx, state.View); survey.CommonVersion() != s.engines.version {
		return nil
	}
	api, err := openAPI(s.dir, state)
	if err != nil {
		return err
	}
	defer api.Close()
	for _, c := range clusters {
		if _, failed := api.Clusters.Patch(ctx, c.Spec.Name, c.Version, map[string]any{"engine_version": s.engines.version}); failed != nil {
			err = errors.Join(err, fmt.Errorf("cluster %s: %w", c.Spec.Name, failed))
		} else {
			s.log.Info("upgrading a cluster", "cluster", c.Spec.Name, "from", c.Spec.EngineVersion, "to", s.engines.version)
		}
	}
	return err
}
