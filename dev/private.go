package dev

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
)

const (
	// runDir has what lasts for one run and is for the owner alone.
	runDir       = "redoubt.run"
	passwordName = "password"
	// maxSocket is how long the path of a socket may be where it may be least.
	maxSocket = 103
)

// plainPath is one that is the same in a URL, in a list of them and for a shell.
var plainPath = regexp.MustCompile(`^[\w./+-]+$`)

// private is the folders of one run. etcd asks nobody who they are: that no other
// account gets into the folder of its socket is what keeps them out.
type private struct {
	dir    string // runDir, absolute
	socket string // where etcd may listen: in dir, or in a temporary folder
}

// makePrivate makes the folders anew. The caller holds the directory's lock.
func makePrivate(dir string) (*private, error) {
	abs, err := filepath.Abs(filepath.Join(dir, runDir))
	if err != nil {
		return nil, fmt.Errorf("dev: %w", err)
	}
	p := &private{dir: abs}
	if err := errors.Join(p.remove(), os.Mkdir(abs, 0o700)); err != nil {
		return nil, fmt.Errorf("dev: %w", err)
	}
	if p.socket, err = socketIn(abs); err == nil {
		return p, nil
	}
	errs := []error{err}
	for _, temp := range tempDirs() {
		folder, err := os.MkdirTemp(temp, p.tempPrefix())
		if err == nil {
			if p.socket, err = socketIn(folder); err == nil {
				return p, nil
			}
		}
		errs = append(errs, err)
	}
	return nil, fmt.Errorf("dev: no place for etcd's socket, set TMPDIR to a short path on a local disk: %w", errors.Join(append(errs, p.remove())...))
}

func tempDirs() []string { return []string{os.TempDir(), "/tmp"} }

// tempPrefix is what the next run knows this directory's temporary folders by.
func (p *private) tempPrefix() string {
	return fmt.Sprintf("redoubt-dev-%.6x-", sha256.Sum256([]byte(p.dir)))
}

// socketIn names a socket in a folder, or says why there can be none. Each run has another
// name: what a killed dev has left running must not find the next one's etcd.
func socketIn(folder string) (string, error) {
	path := filepath.Join(folder, "etcd-"+strings.ToLower(rand.Text()[:6]))
	switch {
	case len(path) > maxSocket || !filepath.IsAbs(path) || !plainPath.MatchString(path):
		return "", fmt.Errorf("%s is too long for a socket, or no path for a URL", path)
	case !ownersAlone(folder): // as on a file system without modes
		return "", fmt.Errorf("%s is open to other accounts", folder)
	}
	ln, err := net.Listen("unix", path) // shared folders of virtual machines have no sockets
	if err != nil {
		return "", err
	}
	return path, ln.Close()
}

// socketFor names another socket in the folder of etcd's. The name must not be longer than that one's.
func (p *private) socketFor(name string) string { return filepath.Join(filepath.Dir(p.socket), name) }

// ownersAlone reports whether a folder is this account's and lets no other one in.
func ownersAlone(folder string) bool {
	info, err := os.Lstat(folder)
	if err != nil {
		return false
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(stat.Uid) == os.Geteuid() && info.IsDir() && info.Mode().Perm() == 0o700
}

// remove takes away the folders, those of a run that was killed too.
func (p *private) remove() error {
	errs := []error{os.RemoveAll(p.dir)}
	prefix := p.tempPrefix()
	for _, temp := range tempDirs() {
		entries, _ := os.ReadDir(temp) // what stays holds no data
		for _, e := range entries {
			if path := filepath.Join(temp, e.Name()); strings.HasPrefix(e.Name(), prefix) && ownersAlone(path) {
				errs = append(errs, os.RemoveAll(path))
			}
		}
	}
	return errors.Join(errs...)
}

// keepPassword puts the clients' password where printed commands can take it from, and
// returns the file; "" without a password.
func (p *private) keepPassword(password string) (string, error) {
	if password == "" {
		return "", nil
	}
	file := filepath.Join(p.dir, passwordName)
	return file, writeFile(file, []byte(password+"\n"))
}
