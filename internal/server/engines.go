package server

import (
	"cmp"
	"context"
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
	"github.com/redoubtdb/redoubt/internal/server/etcdstate"
	"github.com/redoubtdb/redoubt/internal/server/home"
	"github.com/redoubtdb/redoubt/internal/server/login"
	"github.com/redoubtdb/redoubt/internal/server/timing"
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
// never had, which the log's format level makes safe. Other versions are deleted, except previous ones, which a
// rollback needs. Those get no stand-in.
func (e engines) offer(inUse, previous []string) error {
	for _, version := range inUse {
		if spec.CheckEngineVersion(version) == nil && supersedes(e.version, version) {
			if err := os.Link(e.own(), filepath.Join(e.dir, version)); err != nil && !errors.Is(err, fs.ErrExist) {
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
		status := statusOf(c)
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

// tendEngines offers the versions that clusters use. On etcd's leader, it also upgrades the next cluster once all machines
// run this version. Until then, a machine can go back to the previous one.
func (s *supervisor) tendEngines(ctx context.Context) (err error) {
	state := s.state()
	if s.status.Load().Problem != "" || state.View.Recovering {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
	defer cancel()
	if s.resources == nil {
		if s.resources, err = store.Open(ctx, s.etcd, store.Options{}); err != nil {
			return err
		}
	}
	clusters, err := s.resources.Clusters.All(ctx) // the API would log each request
	if err == nil {
		err = s.resources.RestorePins(ctx, clusters)
	}
	if err != nil {
		return err
	}
	if err := s.engines.offer(versionsInUse(clusters)); err != nil {
		return err
	}
	stopped := s.upgradeNext(ctx, clusters)
	s.rollout.Store(&stopped)
	return stopped
}

// upgradeNext starts the upgrade of one cluster, or says why it cannot.
func (s *supervisor) upgradeNext(ctx context.Context, clusters []wire.Resource[spec.Cluster]) error {
	state := s.state()
	next, stopped := nextUpgrade(clusters, s.engines.version)
	if next == nil && stopped == nil || !etcdstate.Leads(ctx, s.local) {
		return nil
	}
	if survey, _ := s.peers.Survey(ctx, state.View); survey.CommonVersion() != s.engines.version {
		return nil
	}
	if stopped != nil {
		return stopped
	}
	api, err := login.OpenAPI(s.dir, state)
	if err != nil {
		return err
	}
	defer api.Close()
	if _, err := api.Clusters.Patch(ctx, next.Spec.Name, next.Version, map[string]any{"engine_version": s.engines.version}); err != nil {
		return fmt.Errorf("cannot upgrade cluster %s: %w", next.Spec.Name, err)
	}
	s.log.Info("upgrading a cluster", "cluster", next.Spec.Name, "from", next.Spec.EngineVersion, "to", s.engines.version)
	return nil
}
