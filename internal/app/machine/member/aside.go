package member

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/app/machine/home"
)

// replacedSuffix marks the data of a member whose etcd has continued without it.
const replacedSuffix = "-replaced"

// SetAside renames the data of a stopped member. It may hold writes that exist nowhere else.
func SetAside(dir home.Dir, log *slog.Logger) error { return setAside(dir, "", log) }

// SetAsideReplaced is SetAside for a member that its etcd has removed. The machine has been a member again since any
// earlier such data was set aside, so that is deleted.
func SetAsideReplaced(dir home.Dir, log *slog.Logger) error {
	entries, err := os.ReadDir(string(dir))
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), home.Etcd+".aside-") && strings.HasSuffix(e.Name(), replacedSuffix) {
			err = errors.Join(err, os.RemoveAll(dir.Path(e.Name())))
		}
	}
	return errors.Join(err, setAside(dir, replacedSuffix, log))
}

func setAside(dir home.Dir, suffix string, log *slog.Logger) error {
	to := dir.Path(home.Etcd + ".aside-" + time.Now().UTC().Format("20060102T150405.000Z") + suffix)
	err := os.Rename(dir.Path(home.Etcd), to)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		log.Warn("set the etcd member's data aside; delete it once the installation is healthy", "path", to)
	}
	return err
}
