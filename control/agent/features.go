package agent

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/wal/level"
)

// FeatureSharding is listed by `redoubt version --json` of an engine whose nodes a control plane can run in cluster mode.
const FeatureSharding = "managed-sharding"

// FeatureDefaultUser is listed by an engine that supports spec.Cluster.DefaultUser.
const FeatureDefaultUser = "default-user"

// askTimeout bounds one run of `redoubt version`.
const askTimeout = 10 * time.Second

// features remembers what the installed engines support, by path. It is for one goroutine at a time.
type features map[string]engineFeatures

type engineFeatures struct {
	file     fs.FileInfo
	Features []string `json:"features"`
	Version  string   `json:"version"`
	Level    int      `json:"level"`
}

// sharding returns the versions that have FeatureSharding. An engine is asked once, and again if its file changes.
func (f features) sharding(ctx context.Context, e Engines, versions []string) (able []string) {
	if e.Dir == "" {
		return versions // this program
	}
	for _, version := range versions {
		path := filepath.Join(e.Dir, version)
		if known, ok := f[path]; !ok || unchanged(path, known.file) != nil {
			delete(f, path)
			if found, answered := askEngine(ctx, path); answered {
				f[path] = found
			}
		}
	}
	return f.having(FeatureSharding, e, versions)
}

// having returns the versions that have a feature, from the answers that sharding has collected.
func (f features) having(feature string, e Engines, versions []string) (able []string) {
	for _, version := range versions {
		if e.Dir == "" || slices.Contains(f[filepath.Join(e.Dir, version)].Features, feature) {
			able = append(able, version)
		}
	}
	return able
}

// levels is spec.Host.EngineLevels, from the answers that sharding has collected.
func (f features) levels(e Engines, versions []string) map[string]int {
	if e.Dir == "" {
		return map[string]int{e.OwnVersion: level.Newest}
	}
	levels := map[string]int{}
	for _, version := range versions {
		if is := f[filepath.Join(e.Dir, version)]; strings.TrimPrefix(is.Version, "v") == strings.TrimPrefix(version, "v") {
			levels[version] = level.Said(is.Level)
		}
	}
	return levels
}

// askEngine runs an engine's version command. One that rejects the command has answered, and has no features.
func askEngine(ctx context.Context, path string) (found engineFeatures, answered bool) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var err error
	if found.file, err = os.Stat(path); err != nil {
		return found, false
	}
	cmd := exec.CommandContext(ctx, path, "version", "--json")
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	if exit := new(exec.ExitError); err != nil {
		return found, errors.As(err, &exit) && exit.Exited()
	}
	_ = json.Unmarshal(out, &found) // any other output lists no features
	return found, true
}
