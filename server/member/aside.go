package member

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/server/home"
)

// replacedSuffix marks the data of a member whose etcd has continued without it.
const replacedSuffix = "-replaced"

// SetAside renames the data of a stopped member. It may hold writes that exist nowhere else.
func SetAside(dir home.Dir, log *slog.Logger) error { return setAside(dir, "", log) }

// SetAsideReplaced is SetAside for a member that its etcd has removed. The machine has been a member again since any
// earlier such data was set aside, so that is deleted.
func SetAsideReplaced(dir home.Dir, log *slog.Logger) error {
	paths, err := dir.Asides()
	for _, path := range paths {
		if strings.HasSuffix(path, replacedSuffix) {
			err = errors.Join(err, os.RemoveAll(path))
		}
	}
	return errors.Join(err, setAside(dir, replacedSuffix, log))
}

func setAside(dir home.Dir, suffix string, log *slog.Logger) error {
	if _, err := os.Lstat(dir.Path(home.EtcdMember)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	name := home.AsidePrefix + time.Now().UTC().Format("20060102T150405.000Z") + suffix
	to := dir.Path(name)
	err := moveData(dir.Path(home.Etcd), to)
	if errors.Is(err, syscall.EXDEV) { // etcd has its own disk
		to = dir.Path(home.Etcd, name)
		err = moveData(dir.Path(home.Etcd), to)
	}
	if err == nil {
		log.Warn("set the etcd member's data aside; delete it once the installation is healthy", "path", to)
	}
	return err
}

// moveData moves a member from one data directory to another, atomically and durably.
func moveData(from, to string) error {
	unmade := os.Mkdir(to, 0o700)
	if unmade != nil && !errors.Is(unmade, fs.ErrExist) {
		return unmade
	}
	err := syncDir(filepath.Dir(to))
	if err == nil {
		err = os.Rename(filepath.Join(from, "member"), filepath.Join(to, "member"))
	}
	switch {
	case err == nil:
		return errors.Join(syncDir(to), syncDir(from))
	case unmade == nil:
		return errors.Join(err, os.Remove(to))
	}
	return err
}

func syncDir(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
