package dev

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/snapshot"
)

// A directory is seeded from files, another dev, a running server or a primary region. If that fails or is killed,
// etcd/ and s3/ look like those of a new cluster, and a later start would serve an empty database. So dev first writes
// the source into a marker file, and removes that once it has started with the data. Nothing else is deleted: each
// kind of seeding can begin again with what an earlier attempt has left.
const (
	seedingName = "seeding"
	// followSeed is the marker of Config.Follows. It has no URL, which may contain a password.
	followSeed = "--from"
)

// ErrUnseeded reports a start without a source in a directory whose seeding has not finished.
var ErrUnseeded = errors.New("dev: the directory's data was not loaded")

// seed returns the flag and the source that the cluster begins with, or "".
func (c *Config) seed() string {
	switch {
	case c.From.Dir != "":
		return fmt.Sprintf("--from-dir %s\n%s %d", absolute(c.From.Dir), c.From.At.UTC().Format(time.RFC3339Nano), c.From.UpTo)
	case len(c.Import) > 0:
		var files []string
		for _, file := range c.Import {
			files = append(files, absolute(file))
		}
		return "--import " + strings.Join(files, ",")
	case c.Pair.StandbyOf != "":
		return "--standby-of " + c.Pair.StandbyOf
	case c.Follows:
		return followSeed
	}
	return ""
}

func absolute(path string) string {
	abs, err := filepath.Abs(path)
	if err != nil {
		return path
	}
	return abs
}

func (d *Dev) seedingFile() string { return filepath.Join(d.cfg.Dir, seedingName) }

// unfinishedSeed returns the marker's content, or "" if there is none.
func (d *Dev) unfinishedSeed() (string, error) {
	b, err := os.ReadFile(d.seedingFile())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("dev: %w", err)
	}
	return string(b), nil
}

// markNewDirectory is markEmptyCluster for a start that fails before etcd and S3 can be asked.
func (d *Dev) markNewDirectory() error {
	seed := d.cfg.seed()
	if seed == "" {
		return nil
	}
	for _, part := range []string{"etcd", "s3"} {
		if _, err := os.Stat(filepath.Join(d.cfg.Dir, part)); !errors.Is(err, fs.ErrNotExist) {
			return nil
		}
	}
	return writeFile(d.seedingFile(), []byte(seed))
}

// markEmptyCluster writes the marker, unless the directory has data. Seeding is then refused, and must not block it.
func (d *Dev) markEmptyCluster(ctx context.Context) error {
	seed := d.cfg.seed()
	if seed == "" {
		return nil
	}
	exists, err := d.clusterExists(ctx)
	if err != nil {
		return err
	}
	left, err := d.repo().DataLeft(ctx, Shard)
	if err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	if exists || left != "" {
		return nil
	}
	return writeFile(d.seedingFile(), []byte(seed))
}

// clusterExists reports whether etcd has the first cluster.
func (d *Dev) clusterExists(ctx context.Context) (bool, error) {
	t, err := d.cluster().Topology(ctx)
	if err != nil {
		return false, err
	}
	st, err := d.shard(Shard).State(ctx)
	return t != nil || st.Initialized, err
}

// earlierImport returns the snapshot that a start with the same source has imported before it failed, or nil.
func (d *Dev) earlierImport(ctx context.Context) (*snapshot.Imported, error) {
	unfinished, err := d.unfinishedSeed()
	if err != nil {
		return nil, err
	}
	if d.cfg.importName() == "" || unfinished != d.cfg.seed() {
		return nil, nil
	}
	if exists, err := d.clusterExists(ctx); !exists {
		return nil, err
	}
	m, err := d.repo().Show(ctx, d.cfg.importName())
	if err != nil {
		return nil, err
	}
	return &snapshot.Imported{Manifest: m, Notes: []string{"an earlier start stored this data before it failed; the source was not read again"}}, nil
}

// checkSeeded refuses to serve a directory that lacks the data that it was created for. Error: ErrUnseeded.
func (d *Dev) checkSeeded(ctx context.Context) error {
	unfinished, err := d.unfinishedSeed()
	if err != nil {
		return err
	}
	// A standby that remembers its primary fills itself without the flag.
	if unfinished == "" || d.cfg.seed() != "" || d.cfg.peer.Second {
		return nil
	}
	exists, err := d.clusterExists(ctx)
	if err != nil {
		return err
	}
	// An import creates the cluster only with all its data, but Follow copies into one that is running.
	if exists && unfinished != followSeed {
		return nil
	}
	source, _, _ := strings.Cut(unfinished, "\n")
	giveUp := "remove the file " + d.seedingFile()
	if exists {
		giveUp += ", start dev, and delete what was copied with `redoubt import --dir " + d.cfg.Dir + " --cancel`"
	}
	return fmt.Errorf("%w: the start with %s did not finish.\nRepeat that command. To start without that data, %s", ErrUnseeded, source, giveUp)
}

// finishSeeding removes the marker after a successful start, unless that is left to Follow.
func (d *Dev) finishSeeding(context.Context) error {
	unfinished, err := d.unfinishedSeed()
	if err != nil {
		return err
	}
	if unfinished == followSeed {
		return nil
	}
	return d.unmark()
}

func (d *Dev) unmark() error {
	if err := os.Remove(d.seedingFile()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("dev: %w", err)
	}
	return nil
}
