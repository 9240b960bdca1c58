package snapsocket

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"syscall"
)

// maxAddress is the longest socket address that all supported systems accept.
const maxAddress = 103

// withAddress calls use with an address for a path of any length. A long one goes through a descriptor of its
// directory, which needs Linux's /proc.
func withAddress(path string, use func(address string) error) error {
	if !filepath.IsAbs(path) {
		path = "./" + path // a leading @ would name an abstract socket, which has no permissions
	}
	if len(path) <= maxAddress {
		return use(path)
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer dir.Close()
	link := fmt.Sprint("/proc/self/fd/", dir.Fd())
	address := filepath.Join(link, filepath.Base(path))
	if _, err := os.Stat(link); err != nil || len(address) > maxAddress {
		return fmt.Errorf("the socket's path is longer than %d bytes: use a shorter or a relative one", maxAddress)
	}
	return use(address)
}

func dial(ctx context.Context, path string) (conn net.Conn, err error) {
	err = withAddress(path, func(address string) (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, "unix", address)
		return err
	})
	return conn, err
}

// listen creates a socket that only this user can open. The caller removes it.
func listen(ctx context.Context, path string) (ln net.Listener, err error) {
	if err := removeStale(ctx, path); err != nil {
		return nil, err
	}
	// Linux gives the file the socket's mode, so it is private from the start, whatever the umask.
	private := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { _ = syscall.Fchmod(int(fd), 0o600) })
	}}
	err = withAddress(path, func(address string) (err error) {
		ln, err = private.Listen(ctx, "unix", address)
		return err
	})
	if err != nil {
		return nil, err
	}
	ln.(*net.UnixListener).SetUnlinkOnClose(false) // its address may name a descriptor that is closed by now
	if err := os.Chmod(path, 0o600); err != nil {
		return nil, errors.Join(err, os.Remove(path), ln.Close())
	}
	return ln, nil
}

// removeStale removes the socket of a process that has exited. It leaves any other file, for bind to refuse.
func removeStale(ctx context.Context, path string) error {
	if info, err := os.Lstat(path); err != nil || info.Mode().Type() != fs.ModeSocket {
		return nil
	}
	conn, err := dial(ctx, path)
	switch {
	case err == nil:
		return errors.Join(errors.New("another process is listening there"), conn.Close())
	case errors.Is(err, syscall.ECONNREFUSED):
		return os.Remove(path)
	}
	return err
}
