// Package service hands a server that root has set up to the package's systemd unit.
package service

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"strconv"
	"strings"
)

const (
	// Unit is the name of the systemd unit.
	Unit = "redoubt-server.service"
	// ConfigFile has the unit's settings.
	ConfigFile = "/etc/redoubt/server.yaml"
	// EnvFile has the unit's environment.
	EnvFile = "/etc/redoubt/env"

	account = "redoubt"
)

// Available reports whether this process can start the unit.
func Available(ctx context.Context) bool {
	if _, err := os.Stat("/run/systemd/system"); err != nil || os.Geteuid() != 0 {
		return false
	}
	return systemctl(ctx, "cat", Unit) == nil
}

// Adopt gives a directory to the unit's user.
func Adopt(dir string) error {
	u, err := user.Lookup(account)
	if err != nil {
		return err
	}
	uid, badUser := strconv.Atoi(u.Uid)
	gid, badGroup := strconv.Atoi(u.Gid)
	if err := errors.Join(badUser, badGroup); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir) // that user's links must not lead out of it
	if err != nil {
		return err
	}
	defer root.Close()
	return fs.WalkDir(root.FS(), ".", func(path string, _ fs.DirEntry, err error) error {
		if err == nil {
			err = root.Lchown(path, uid, gid)
		}
		return err
	})
}

// Start starts the unit, now and at every boot.
func Start(ctx context.Context) error { return systemctl(ctx, "enable", "--now", Unit) }

func systemctl(ctx context.Context, args ...string) error {
	if out, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("systemctl %s: %w: %s", strings.Join(args, " "), err, bytes.TrimSpace(out))
	}
	return nil
}
