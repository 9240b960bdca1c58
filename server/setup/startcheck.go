package setup

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"slices"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// CheckStartCommand is the subcommand of `redoubt server` that reads a StartCheck and prints a StartVerdict, as JSON.
// A running server asks the next version with it, so both types must stay compatible.
const CheckStartCommand = "check-start"

// StartCheck describes the next start of a running server.
type StartCheck struct {
	Args     []string           `json:"args"`     // its command line, without the program
	Settings map[string]string  `json:"settings"` // as in home.Amendments
	Nodes    []fleet.Assignment `json:"nodes"`
}

// StartVerdict says why that start would fail, if it would.
type StartVerdict struct {
	Problem string `json:"problem"`
}

// Rehearse is Run without its effects, next to the running server. It returns the present state, and the one that the
// server would start with.
func (c StartCheck) Rehearse(ctx context.Context, dir home.Dir, r Request) (was, next home.State, _ error) {
	was, noState := dir.Load()
	secrets, err := dir.Secrets()
	if err = cmp.Or(noState, err, secrets.UseSharedKey()); err != nil {
		return was, next, err
	}
	was.Shared.UseEnv(secrets.Env)
	if next, err = r.Apply(dir, was); err != nil {
		return was, next, err
	}
	secrets.Settings = c.Settings
	next.Shared = secrets.Amend(next.Shared)
	if err := cmp.Or(CheckMachine(next.Self), checkListeners(listenersOf(was), listenersOf(next)), checkQuota(dir, was.Settings, next.Settings)); err != nil {
		return was, next, err
	}
	if err := cmp.Or(checkStays(was.Self, next.Self), checkMemory(was.Settings.Memory, next.Settings.Memory, c.Nodes), checkFiles(next.Settings)); err != nil {
		return was, next, err
	}
	if !founding.SameBucketAccess(secrets.Amend(was.Shared), next.Shared) { // the machine's own flags have changed
		ctx, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
		defer cancel()
		err = founding.WithBucket(ctx, dir, next, secrets, func(founding.Bucket, *founding.Record) error { return nil })
	}
	if was.Shared.StoreCA == "" {
		next.Shared.StoreCA = "" // its file does not exist yet
	}
	return was, next, err
}

// listener is a socket of a server or its children, and the settings that choose it.
type listener struct{ setting, host, port string }

func listenersOf(s home.State) (all []listener) {
	add := func(setting string, addresses ...string) {
		for _, address := range addresses {
			if host, port, err := net.SplitHostPort(address); err == nil {
				all = append(all, listener{setting, host, port})
			}
		}
	}
	agent, control, server := MetricsAddresses(s.Settings.MetricsListen)
	add("address and etcd-port", s.Self.At(s.Self.EtcdPort), s.Self.At(s.Self.EtcdPort+1), s.Self.ServerAddr())
	add("api-port", s.Self.At(s.Settings.APIPort))
	add("metrics-listen", agent, control, server)
	return all
}

// overlaps takes a host name for any address.
func (l listener) overlaps(o listener) bool {
	a, b := net.ParseIP(l.host), net.ParseIP(o.host)
	return l.port == o.port && (a == nil || b == nil || a.IsUnspecified() || b.IsUnspecified() || a.Equal(b))
}

// checkListeners tries the sockets that the running server does not hold.
func checkListeners(held, next []listener) error {
	for i, l := range next {
		if slices.Contains(held, l) {
			continue
		}
		for j, other := range next {
			if j != i && l.overlaps(other) {
				return fmt.Errorf("%s: port %s is also needed for %s", l.setting, l.port, other.setting)
			}
		}
		if slices.ContainsFunc(held, l.overlaps) {
			l.port = "0" // the restart frees it
		}
		ln, err := net.Listen("tcp", net.JoinHostPort(l.host, l.port))
		if err != nil {
			return fmt.Errorf("%s: %w", l.setting, err)
		}
		_ = ln.Close() // it has accepted nothing
	}
	return nil
}

// checkQuota refuses a new quota that the member already exceeds. Its alarm would stop writes on all members.
func checkQuota(dir home.Dir, was, next home.Settings) error {
	db, err := os.Stat(dir.Path(home.EtcdMember, "snap", "db"))
	if err == nil && next.EtcdQuota != was.EtcdQuota && db.Size() >= int64(next.EtcdQuota) {
		return fmt.Errorf("etcd-quota: etcd's database already has %s, so %v would stop all writes", bytesize.Size(db.Size()).Human(), next.EtcdQuota)
	}
	return nil
}

// checkStays refuses a new address. Recording it needs the roster's lock, which the restart holds until the server is ready.
func checkStays(was, next roster.Machine) error {
	if from, to := was.At(was.EtcdPort), next.At(next.EtcdPort); from != to {
		return fmt.Errorf("address and etcd-port: this command cannot move a server from %s to %s. Restore the old value, or run "+
			"`systemctl restart redoubt-server` on that machine, which also restarts its nodes and its relay", from, to)
	}
	return nil
}

// checkMemory refuses a new amount that the machine's nodes already exceed, unless it is an increase.
func checkMemory(was, next bytesize.Size, nodes []fleet.Assignment) error {
	var used bytesize.Size
	for _, a := range nodes {
		used += a.Memory
	}
	switch {
	case next == was, was != 0 && next > was:
	case next < 1<<20:
		return fmt.Errorf("memory: %d is a number of bytes: add a unit, such as GiB", int64(next))
	case next < used:
		return fmt.Errorf("memory: %v is less than the %v of this server's nodes: raise it, or run `redoubt server drain` first", next, used)
	}
	return nil
}

// checkFiles explains a missing file that only the saved settings still name.
func checkFiles(s home.Settings) error {
	for _, f := range [][2]string{{"agent-config", s.AgentConfig}, {"control-config", s.ControlConfig}} {
		if _, err := os.Stat(f[1]); f[1] != "" && err != nil {
			return fmt.Errorf("%s: %w. The server remembers this setting: to remove it, write `%s: %s`", f[0], err, f[0], NoFile)
		}
	}
	return nil
}
