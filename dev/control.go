package dev

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/control/agent"
	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/backup"
	"github.com/redoubtdb/redoubt/control/plane"
	"github.com/redoubtdb/redoubt/control/relay"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/mem/memlimit"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/relay/endpoint"
	"github.com/redoubtdb/redoubt/s3segments"
)

const (
	// loopback is what the API and the nodes of further clusters listen on, whatever
	// Config.Bind says: such a cluster may let in everybody.
	loopback = "127.0.0.1"
	// engineVersion is what the nodes of further clusters run: the program of the dev,
	// whichever that is at the time. With its version for a name, a cluster would not
	// start after the program was built anew.
	engineVersion = "devel"
	apiDir        = "api"
	hostsDir      = "hosts"
	tokenName     = "token"
)

// zones are the availability zones that there is a host in each of, so that
// replicas have somewhere to go.
var zones = []string{"a", "b", "c"}

// control is the control plane of a Dev and its host agents.
type control struct {
	certificate *tlsfiles.Keeper
	server      *api.Server
	agents      []*agent.Agent
	relay       *relay.Relay // holds the endpoints of further clusters, for all hosts

	stopPlane, stopAgents, stopRelay context.CancelFunc // nil: not started
	planes, running                  sync.WaitGroup

	mu   sync.Mutex
	errs []error // of agents' ends
}

// startControl runs the hosts, and when they are known, the API and the reconciler.
func (d *Dev) startControl(ctx context.Context) error {
	if !d.cfg.Control {
		return nil
	}
	d.control = &control{}
	if err := d.startRelay(); err != nil {
		return err
	}
	env := d.childEnv()
	if err := d.startAgents(ctx, env); err != nil {
		return err
	}
	return d.startPlane(ctx, env)
}

// startRelay holds the endpoints here: all hosts are this machine.
func (d *Dev) startRelay() (err error) {
	if d.control.relay, err = relay.Open(endpoint.Config{ID: "laptop", Bind: loopback, Version: buildinfo.Version(), Etcd: d.etcd.client, Logger: d.cfg.Logger}); err != nil {
		return fmt.Errorf("dev: endpoints: %w", err)
	}
	d.control.relay.Keys = d.keys.wrap
	ctx, cancel := context.WithCancel(context.Background())
	d.control.stopRelay = cancel
	d.control.running.Go(func() { d.control.relay.Run(ctx) })
	return nil
}

func (d *Dev) startAgents(ctx context.Context, env []string) error {
	actx, cancel := context.WithCancel(context.Background())
	d.control.stopAgents = cancel
	ports := (d.cfg.LastNodePort - d.cfg.FirstNodePort + 1) / len(zones)
	for i, az := range zones {
		first := d.cfg.FirstNodePort + i*ports
		host := "laptop-" + az
		a, err := agent.Open(agent.Config{
			HostID: host, AZ: az, Address: loopback, Memory: bytesize.Size(memlimit.Available()) / 2 / bytesize.Size(len(zones)),
			FirstPort: first, LastPort: first + ports - 1,
			FirstEndpointPort: d.cfg.FirstNodePort, LastEndpointPort: d.cfg.LastNodePort, EndpointsHeld: true, Dir: filepath.Join(d.cfg.Dir, hostsDir, az),
			Engines: agent.Engines{Own: d.cfg.Program, OwnVersion: engineVersion}, Version: buildinfo.Version(),
			Etcd: d.etcd.client, NodeFlags: d.nodeFlags(), NodeEnv: env, Keys: d.keys.wrap, OpenStore: d.openClusterStore,
			// Without this process there is no etcd: what it leaves running is of no use.
			StopNodes: true, EndLeft: true, NoGroups: true,
			Logger: d.cfg.Logger, Metrics: prometheus.WrapRegistererWith(prometheus.Labels{"host": host}, d.registry),
		})
		if err != nil {
			return fmt.Errorf("dev: host %s: %w", host, err)
		}
		d.control.agents = append(d.control.agents, a)
		d.control.running.Go(func() {
			err := a.Run(actx)
			if actx.Err() == nil {
				d.fail(fmt.Errorf("dev: the agent of host %s ended: %w", host, err))
				return
			}
			d.control.mu.Lock()
			defer d.control.mu.Unlock()
			d.control.errs = append(d.control.errs, err)
		})
	}
	return d.await(ctx, func(context.Context) (bool, error) {
		for _, a := range d.control.agents {
			if a.Healthy() != nil {
				return false, nil
			}
		}
		return true, nil
	})
}

func (d *Dev) openClusterStore(ctx context.Context, cluster string) (*s3segments.Store, error) {
	cfg := d.endpoints.StoreConfig()
	cfg.Cluster = cluster
	return s3segments.OpenStore(ctx, cfg)
}

// nodeFlags are those with which nodes of further clusters reach etcd and S3, and their lease.
func (d *Dev) nodeFlags() map[string]any {
	flags := map[string]any{
		"etcd": d.endpoints.Etcd, "store": d.endpoints.S3.URL(), "store-endpoint": d.endpoints.S3.Endpoint,
		"store-path-style": true, "region": d.endpoints.S3.Region,
	}
	if d.cfg.ManagedLeaseTTL > 0 {
		flags["lease-ttl"] = d.cfg.ManagedLeaseTTL.String()
	}
	return flags
}

// childArgs are the same on a command line.
func (d *Dev) childArgs() []string {
	return []string{
		"--etcd", strings.Join(d.endpoints.Etcd, ","), "--store", d.endpoints.S3.URL(),
		"--store-endpoint", d.endpoints.S3.Endpoint, "--store-path-style", "--region", d.endpoints.S3.Region,
	}
}

// childEnv is what child processes have in their environment for ParentKeys.
func (d *Dev) childEnv() []string {
	return []string{credentialsEnv + "=" + d.endpoints.S3.CredentialsFile}
}

func (d *Dev) startPlane(ctx context.Context, env []string) error {
	if _, err := store.Found(ctx, d.etcd.client); err != nil {
		return fmt.Errorf("dev: control plane: %w", err)
	}
	p, err := plane.Open(ctx, plane.Config{
		ID: "dev", Etcd: d.etcd.client, Reserved: []string{Cluster}, Logger: d.cfg.Logger, Metrics: d.registry,
		Keys: d.keys.wrap, Access: api.Access{DefaultKMSKeyARN: d.keys.ofNewClusters(), Audit: d.audit},
		Backup: backup.Config{
			Program: d.cfg.Program, Env: env, Store: d.endpoints.StoreConfig(), Alone: true,
			Args: d.childArgs(), RetainedBytes: RetainedBytes,
		},
	})
	if err != nil {
		return fmt.Errorf("dev: control plane: %w", err)
	}
	if err := d.serveAPI(ctx, p.API()); err != nil {
		return err
	}
	pctx, cancel := context.WithCancel(context.Background())
	d.control.stopPlane = cancel
	d.control.planes.Go(func() {
		err := p.Reconcile(pctx)
		if pctx.Err() == nil {
			d.fail(fmt.Errorf("dev: the control plane ended: %w", err))
		}
	})
	return nil
}

// serveAPI serves the API with a certificate and a token that are the directory's.
func (d *Dev) serveAPI(ctx context.Context, a *api.API) error {
	dir, err := filepath.Abs(d.cfg.Dir)
	if err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	cert, key, err := api.SelfSigned(filepath.Join(dir, apiDir), []string{"localhost", loopback, "::1"}, nil, d.cfg.Logger)
	if err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	if d.control.certificate, err = tlsfiles.Keep(tlsfiles.Server{CertFile: cert, KeyFile: key, AuthClients: "no"}, 0, d.cfg.Logger); err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	d.endpoints.API = &API{CAFile: cert, TokenFile: filepath.Join(dir, tokenName)}
	if err := d.makeToken(ctx, d.endpoints.API.TokenFile); err != nil {
		return err
	}
	addr := net.JoinHostPort(loopback, strconv.Itoa(d.cfg.APIPort))
	if d.control.server, err = api.Serve(ctx, addr, a, d.control.certificate.Config, d.cfg.Logger); err != nil {
		return listenError(err, "--api-port", d.cfg.APIPort)
	}
	d.endpoints.API.URL = "https://" + d.control.server.Addr()
	ended := make(chan error, 1)
	d.control.planes.Go(func() {
		<-d.control.server.Done()
		ended <- errors.New("it serves no more")
	})
	d.watch(ended, "API")
	return nil
}

// makeToken makes the administrator's token, unless the one in the file is good.
func (d *Dev) makeToken(ctx context.Context, file string) error {
	tokens := token.Open(d.etcd.client)
	b, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("dev: %w", err)
	}
	if err == nil {
		t, err := tokens.Authenticate(ctx, strings.TrimSpace(string(b)))
		if err == nil && t.Role == wire.Admin {
			return nil
		}
		if err != nil && !errors.Is(err, token.ErrInvalid) {
			return fmt.Errorf("dev: look at the token in %s: %w", file, err)
		}
	}
	made, err := tokens.Create(ctx, "redoubt dev", wire.NewToken{Role: wire.Admin, Description: "of redoubt dev, in " + file})
	if err != nil {
		return fmt.Errorf("dev: make a token: %w", err)
	}
	return writeFile(file, []byte(string(made.Secret)+"\n"))
}

// stop ends the control plane first: to one that runs, hosts that go are hosts that
// died. The nodes hand over and stop with their agents.
func (c *control) stop() error {
	var errs []error
	if c.stopPlane != nil {
		c.stopPlane()
	}
	if c.server != nil {
		errs = append(errs, c.server.Close())
	}
	c.planes.Wait()
	if c.stopAgents != nil {
		c.stopAgents()
	}
	if c.stopRelay != nil {
		c.stopRelay()
	}
	c.running.Wait()
	errs = append(errs, c.errs...)
	if c.relay != nil {
		errs = append(errs, c.relay.Close())
	}
	for _, a := range c.agents {
		if left := a.Running(); len(left) > 0 {
			errs = append(errs, fmt.Errorf("dev: nodes keep running: %s", strings.Join(left, ", ")))
		}
		errs = append(errs, a.Close())
	}
	if c.certificate != nil {
		errs = append(errs, c.certificate.Close())
	}
	return errors.Join(errs...)
}
