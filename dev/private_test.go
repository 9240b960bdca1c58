package dev

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// etcd has no port, neither for clients nor for peers, and its socket is in a folder
// that only the owner gets into, wherever the directory is and whoever may read that.
func TestEtcdIsTheOwners(t *testing.T) {
	t.Parallel()
	for name, sub := range map[string]string{"near": "d", "deep": strings.Repeat("deep/", 40), "odd": "a b,%#?"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), sub)
			if err := os.MkdirAll(filepath.Join(dir, runDir), 0o755); err != nil {
				t.Fatal(err)
			}
			d := start(t, Config{Dir: dir})
			server := d.etcd.server
			if len(server.Peers) != 0 || len(server.Clients) != 1 || server.Clients[0].Addr().Network() != "unix" {
				t.Fatalf("etcd has %d listeners for peers and %d for clients, the first at %v", len(server.Peers), len(server.Clients), server.Clients[0].Addr())
			}
			folder := filepath.Dir(server.Clients[0].Addr().String())
			if info, err := os.Stat(folder); err != nil || info.Mode().Perm() != 0o700 {
				t.Errorf("the socket's folder: %v, %v", info, err)
			}
			cli, err := clientv3.New(clientv3.Config{Endpoints: d.Endpoints().Etcd})
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
			defer cancel()
			if got, err := cli.Get(ctx, "/redoubt/dev/shards/0000/sealed"); err != nil || got.Count != 1 {
				t.Errorf("the owner reads %v, %v", got, err)
			}
			if err := errors.Join(cli.Close(), d.Close()); err != nil {
				t.Fatal(err)
			}
			if _, err := os.Stat(folder); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("%s after the stop: %v", folder, err)
			}
		})
	}
}

func TestFoldersOfAKilledRunGo(t *testing.T) {
	deep := filepath.Join(t.TempDir(), strings.Repeat("deep/", 40))
	run := func(name string) (socketFolder string) {
		dir := filepath.Join(deep, name)
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		p, err := makePrivate(dir)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { p.remove() })
		return filepath.Dir(p.socket)
	}
	killed, neighbour, next := run("a"), run("b"), run("a")
	for folder, want := range map[string]bool{killed: false, neighbour: true, next: true} {
		if _, err := os.Stat(folder); (err == nil) != want {
			t.Errorf("%s: %v, want it there: %v", folder, err, want)
		}
	}
	if err := os.Chmod(next, 0o755); err != nil {
		t.Fatal(err)
	}
	defer os.Remove(next)
	if _, err := socketIn(next); err == nil || !strings.Contains(err.Error(), "open to other accounts") {
		t.Errorf("a socket in an open folder: %v", err)
	}
}
