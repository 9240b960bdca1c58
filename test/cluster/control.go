package cluster

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// Control is a `redoubt control`.
type Control struct {
	*testenv.Process
	ID, URL, CAFile string
	Args            []string
}

// StartControl starts a control plane, and waits until CAFile exists.
func (g Target) StartControl(t testenv.TB, id string, flags ...string) *Control {
	t.Helper()
	dir, addr := t.TempDir(), testenv.FreeAddr(t)
	c := &Control{ID: id, URL: "https://" + addr, CAFile: filepath.Join(dir, "api-cert.pem")}
	c.Args = slices.Concat([]string{"control", "--id", id, "--listen", addr, "--dir", dir, "--temp-dir", t.TempDir()}, g.StoreFlags(), flags)
	c.Process = testenv.Start(t, g.BareCommand(id, c.Args...))
	testenv.Eventually(t, Patience, id+" has a certificate", func(context.Context) error {
		_, err := os.Stat(c.CAFile)
		return err
	})
	return c
}
