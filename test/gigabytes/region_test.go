package gigabytes

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// All clusters have this login, in an ACL with the user's name.
const username, password = "app", "the-password-of-the-app"

type server struct {
	*cluster.Machine
	hardware cluster.Hardware
	idle     map[string]int64 // the memory of its services before any job
}

// region is an installation. Its methods take the test of the current step, so that a failure ends only that step.
type region struct {
	servers  []*server
	etcd     *clientv3.Client
	patience time.Duration
}

// startRegion installs a server on each piece of hardware. Each gets the flags, and the first also initFlags.
func startRegion(t *testing.T, p plan, name string, hardware []cluster.Hardware, s3 *stores.S3, flags []string, initFlags ...string) *region {
	r := &region{patience: patience(p.Size)}
	network := cluster.NewNetwork(t)
	var join []string
	for i, hw := range hardware {
		m := network.NewMachineOn(hw, fmt.Sprint(name, i+1), p.Program)
		r.servers = append(r.servers, &server{Machine: m, hardware: hw, idle: map[string]int64{}})
		if i == 0 {
			checkDiskRate(t, m)
			m.Start(append(m.InitArgs(s3, initFlags...), flags...)...).AwaitReady()
			join = append(m.JoinArgs(), flags...)
		} else {
			m.Start(join...)
		}
	}
	for _, s := range r.servers {
		s.AwaitReady()
	}

	first := r.servers[0]
	first.Run(0, "user", "create", username, "--access-string", "on ~* &* +@all", "--password-file", tempFile(t, password))
	first.Run(0, "acl", "create", username, "--user-names", username)

	var err error
	r.etcd, err = member.Dial(first.Dir, first.State().Self.ClientURL())
	must(t, err)
	t.Cleanup(func() { r.etcd.Close() })
	return r
}

// noteIdleMemory must precede the first job.
func (r *region) noteIdleMemory(t *testing.T) {
	for _, s := range r.servers {
		processes, err := processesOn(s.hardware)
		must(t, err)
		for _, p := range processes {
			s.idle[p.command] = p.memory
		}
	}
}

// command returns a command on the first server. No argument may contain a space.
func (r *region) command(format string, args ...any) testenv.Command {
	return r.servers[0].Command(strings.Fields(fmt.Sprintf(format, args...))...)
}

// try runs a command to its end. The error has the output of one that fails.
func (r *region) try(format string, args ...any) (string, error) {
	// The test's context would have ended in a cleanup.
	ctx, cancel := context.WithTimeout(context.Background(), r.patience)
	defer cancel()
	out, code, err := testenv.Run(ctx, r.command(format, args...))
	if err == nil && code != 0 {
		err = fmt.Errorf("exit code %d", code)
	}
	if err != nil {
		return out, fmt.Errorf("redoubt %s: %w\n%s", fmt.Sprintf(format, args...), err, out)
	}
	return out, nil
}

func (r *region) run(t *testing.T, format string, args ...any) string {
	t.Helper()
	out, err := r.try(format, args...)
	must(t, err)
	return out
}

// await polls slowly, because an attempt may start a program on a server that is being measured.
func (r *region) await(t *testing.T, what string, attempt func(context.Context) error) {
	t.Helper()
	testenv.Eventually(t, r.patience, what, func(ctx context.Context) error {
		err := attempt(ctx)
		if err != nil {
			time.Sleep(500 * time.Millisecond)
		}
		return err
	})
}

func (r *region) status(t *testing.T, name string) (status spec.ClusterStatus) {
	t.Helper()
	var resource wire.Resource[spec.Cluster]
	must(t, json.Unmarshal([]byte(r.run(t, "cluster show %s --json", name)), &resource))
	must(t, json.Unmarshal(resource.Status, &status))
	return status
}

// deleteCluster also succeeds if there is no such cluster.
func (r *region) deleteCluster(t *testing.T, name string) {
	t.Helper()
	if _, err := r.try("cluster show %s", name); err == nil {
		r.run(t, "cluster delete %s --skip-final-snapshot --wait", name)
	}
}

// dial returns a client of a cluster's endpoint, with TLS and the login. It lasts as long as the test.
func (r *region) dial(t *testing.T, name string) redis.UniversalClient {
	t.Helper()
	status := r.status(t, name)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(status.CACertificate))
	c := redis.NewUniversalClient(&redis.UniversalOptions{
		Addrs:    []string{fmt.Sprint(status.ClusterEndpoint.Address, ":", status.ClusterEndpoint.Port)},
		Username: username, Password: password, TLSConfig: &tls.Config{RootCAs: roots}, ReadTimeout: cluster.Patience,
		IsClusterMode: status.ReaderEndpoint == spec.Endpoint{},
	})
	t.Cleanup(func() { c.Close() })
	return c
}

// dialRedis returns a client that outwaits the saving of gigabytes.
func dialRedis(t *testing.T, server *testenv.Redis) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: server.Addr, ReadTimeout: time.Hour})
	t.Cleanup(func() { c.Close() })
	return c
}

// settle ends what would count for the next job, and frees the space of temporary files.
func (r *region) settle(t *testing.T) {
	for _, s := range r.servers {
		r.await(t, "no snapshot runs on "+s.Name, func(context.Context) error {
			processes, err := processesOn(s.hardware)
			for _, p := range processes {
				if p.role() == builderRole {
					return fmt.Errorf("`%s` runs", p.command)
				}
			}
			return err
		})
		s.Host.TrimDisk(t)
	}
	for _, s := range r.servers {
		r.renewControlPlane(t, s)
	}
}

// renewControlPlane restarts one that has grown, because Go takes minutes to return the memory of an earlier job.
func (r *region) renewControlPlane(t *testing.T, s *server) {
	const tolerated = 24 << 20
	var old process
	r.await(t, "a control plane runs on "+s.Name, func(context.Context) (err error) {
		old, err = s.controlPlane()
		return err
	})
	if old.memory <= s.idle[old.command]+tolerated {
		return
	}

	must(t, syscall.Kill(old.pid, syscall.SIGTERM)) // the server starts it again
	r.await(t, "the control plane has restarted on "+s.Name, func(ctx context.Context) error {
		current, err := s.controlPlane()
		if err != nil || current.pid == old.pid {
			return cmp.Or(err, errors.New("the old one still runs"))
		}
		out, code, err := testenv.Run(ctx, s.Command("cluster", "ls"))
		if err == nil && code != 0 {
			return errors.New(out)
		}
		return err
	})
}

func (s *server) controlPlane() (process, error) {
	processes, err := processesOn(s.hardware)
	for _, p := range processes {
		if p.command == "control" {
			return p, nil
		}
	}
	return process{}, cmp.Or(err, errors.New("there is no such process"))
}
