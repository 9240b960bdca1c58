package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdwatch"
	"github.com/redoubtdb/redoubt/internal/mem/memlimit"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/login"
	"github.com/redoubtdb/redoubt/server/process"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/setup"
	"github.com/redoubtdb/redoubt/server/timing"
)

// services are a machine's agent and control plane.
type services struct {
	cfg            Config
	etcd           *clientv3.Client
	agent, control *process.Child
	// The start times of the agent that has registered, and of the control plane that has answered.
	registered, answered time.Time

	tokens *etcdwatch.Flag
	login  string // the saved API token, as of the last successful login.Ensure
}

func (s *services) stop() {
	var both sync.WaitGroup
	both.Go(s.control.Stop)
	s.agent.Stop()
	both.Wait()
}

// tend starts the services, and returns an error until they work. During a recovery, no control plane runs.
func (s *services) tend(ctx context.Context, state home.State) error {
	if !s.agent.Running() { // the arguments take a dozen files to compute
		s.agent.Ensure(s.agentArgs(state))
	}
	if state.View.Recovering {
		s.control.Stop()
		return s.checkAgent(ctx, state.Self)
	}
	if !s.control.Running() {
		s.control.Ensure(s.controlArgs(state))
	}
	return cmp.Or(s.checkAgent(ctx, state.Self), s.checkControl(ctx, state))
}

func (s *services) args(name string, state home.State, cert string, own map[string]string) []string {
	maps.Copy(own, s.cfg.Dir.Flags(state, cert))
	maps.Copy(own, s.optionFlags(name, state.Shared.Options))
	own["log-level"], own["log-format"], own["metrics-token-file"] = s.cfg.LogLevel, s.cfg.LogFormat, state.Settings.MetricsTokenFile
	args := []string{name}
	for _, flag := range slices.Sorted(maps.Keys(own)) {
		if own[flag] != "" {
			args = append(args, "--"+flag+"="+own[flag])
		}
	}
	return args
}

func (s *services) agentArgs(state home.State) []string {
	metrics, _, _ := setup.MetricsAddresses(state.Settings.MetricsListen)
	memory := cmp.Or(int64(state.Settings.Memory), setup.MemoryForNodes(memlimit.Available(), state.Shared.MemoryReserve))
	return s.args("agent", state, home.HostCert, map[string]string{
		"host-id": state.Self.Name, "az": state.Self.AZ, "address": state.Self.Address, "memory": strconv.FormatInt(memory, 10),
		"no-clock-failover": "true", // see rolemove.DecidePrimary
		"ports":             state.Settings.Ports, "dir": s.cfg.Dir.Path(home.Agent), "engines": s.cfg.Dir.Path(home.Engines),
		"metrics-listen": metrics, "config": state.Settings.AgentConfig, "floating-address": strings.Join(state.Shared.Addresses(), ","),
	})
}

func (s *services) controlArgs(state home.State) []string {
	_, metrics, _ := setup.MetricsAddresses(state.Settings.MetricsListen)
	path := s.cfg.Dir.Path
	defaults, finalSnapshots := "", "" // an older installation may choose them in its --control-config
	if state.Shared.Defaults != 0 {
		defaults = strconv.Itoa(state.Shared.Defaults)
	}
	if state.Shared.FinalSnapshots {
		finalSnapshots = "true"
	}
	return s.args("control", state, home.ControlCert, map[string]string{
		"id": state.Self.Name, "listen": state.Self.At(state.Settings.APIPort), "endpoint-address": state.Shared.EndpointAddress,
		"tls-cert-file": path(home.ServerCert), "tls-key-file": path(home.ServerCert),
		"etcd-issuer-cert": path(home.CA), "etcd-issuer-key": path(home.CAKey),
		"default-kms-key-arn": strings.TrimPrefix(state.Shared.Key, "awskms:"), "backup-state": "true",
		"temp-dir": path(home.Temp), "metrics-listen": metrics, "config": state.Settings.ControlConfig,
		"floating-address": strings.Join(state.Shared.Addresses(), ","), "defaults-version": defaults, "final-snapshots": finalSnapshots,
		"former-endpoint-addresses": state.Shared.FormerAddresses, "dropped-endpoint-addresses": state.Shared.DroppedAddresses,
		"clock-witnesses": string(s.cfg.Dir),
	})
}

func (s *services) checkAgent(ctx context.Context, self roster.Machine) error {
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	if s.agent.Running() && s.registered.Equal(s.agent.Started) {
		return nil
	}
	all, err := fleet.Open(s.etcd, fleet.Options{}).Overview(ctx)
	if host := all.Hosts[self.Name]; err != nil || !s.agent.Running() || host.Started.Before(s.agent.Started) || host.FirstEndpointPort == 0 {
		return errors.New("waiting for its agent and relay")
	}
	s.registered = s.agent.Started
	return nil
}

func (s *services) checkControl(ctx context.Context, state home.State) error {
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	answered := s.control.Running() && s.answered.Equal(s.control.Started)
	if saved, err := s.cfg.Dir.APIToken(); s.tokens.Take() || !answered || err != nil || saved != s.login {
		if err := login.Ensure(ctx, s.etcd, s.cfg.Dir, state.Self); err != nil {
			s.tokens.Raise()
			return fmt.Errorf("cannot create its API token: %w", err)
		}
		s.login = saved
	}
	if answered {
		return nil
	}
	api, err := login.OpenAPI(s.cfg.Dir, state)
	if err != nil {
		return err
	}
	defer api.Close()
	// The API client would retry a refused connection, and hold up the supervisor.
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", state.Self.At(state.Settings.APIPort))
	if err != nil {
		return errors.New("waiting for its control plane")
	}
	_ = conn.Close() // nothing was sent
	if _, err := api.Hosts(ctx); err != nil {
		return fmt.Errorf("waiting for its control plane: %w", err)
	}
	// A recovery may have restored the token of a machine that is gone.
	if err := login.Revoke(ctx, s.etcd, roster.Machine{}); err != nil {
		return err
	}
	s.answered = s.control.Started
	return nil
}

// ServiceFlags returns the flags with which Run starts the agent and the control plane.
func (cfg Config) ServiceFlags(state home.State) (agent, control []string) {
	s := services{cfg: cfg}
	return s.agentArgs(state)[1:], s.controlArgs(state)[1:]
}
