package agent

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
	"github.com/redoubtdb/redoubt/snapshot/snapsocket"
)

// heapShare is GOMEMLIMIT, in percent of a node's memory. What it has beyond maxmemory is for the buffers of
// clients, the log and the garbage collector.
const heapShare = 90

// site is what all nodes of a host have in common.
type site struct {
	Host    string
	AZ      string
	Address string // told to clients
	Bind    string // listened on
	// FirstPort and LastPort are what nodes may serve on.
	FirstPort, LastPort int
	// Flags are those of `redoubt node` that name etcd and the object storage, and
	// what else is the same for all nodes, by name.
	Flags map[string]any
	Env   []string // of nodes, before what the agent's has
	// RelayFlags are the relay's, before those that it has in common with nodes.
	RelayFlags map[string]string
}

// address is where clients reach a node.
func (s site) address(a fleet.Assignment) string {
	return net.JoinHostPort(s.Address, strconv.Itoa(a.Port))
}

func (s site) listen(a fleet.Assignment) string {
	return net.JoinHostPort(s.Bind, strconv.Itoa(a.Port))
}

// check refuses what must not get near a folder, a command line or a port.
func (s site) check(a fleet.Assignment) error {
	if a.Relay {
		return nil
	}
	if err := errors.Join(fleet.CheckNode(a.Node), etcdfence.CheckName(a.Cluster)); err != nil {
		return err
	}
	if a.Port < s.FirstPort || a.Port > s.LastPort {
		return fmt.Errorf("port %d is outside this host's range, %d-%d", a.Port, s.FirstPort, s.LastPort)
	}
	return nil
}

// own are the flags that follow from the assignment, in place of parameters.
func (s site) own(a fleet.Assignment, dir string) map[string]any {
	own := map[string]any{
		"cluster": a.Cluster, "shard": a.Shard, "node-id": a.Node, "az": s.AZ,
		"listen": s.listen(a), "announce": s.address(a),
		// Who may reach a node is for its network to say, who may log in for its users.
		"protected-mode": "no", "managed-users": a.Managed, "managed-parameters": a.Managed,
	}
	if socket := folder(dir).metrics(); s.Flags["metrics-listen"] == nil && len(socket) <= maxSocket {
		own["metrics-listen"] = metricsserver.UnixPrefix + socket
	}
	if a.ClusterMode {
		own["cluster-enabled"] = true
	}
	if a.Etcd != nil {
		own["etcd-cert"], own["etcd-key"] = filepath.Join(dir, etcdFile), filepath.Join(dir, etcdFile)
	}
	if a.TLS != nil {
		own["listen"] = net.JoinHostPort(s.Bind, "0") // TLS alone
		own["tls-port"] = a.Port
		own["tls-auth-clients"] = "no"
		own["tls-cert-file"] = filepath.Join(dir, certFile)
		own["tls-key-file"] = filepath.Join(dir, keyFile)
		if strings.HasSuffix(a.TLS.MinVersion, "1.3") {
			own["tls-protocols"] = "TLSv1.3"
		}
	}
	return own
}

// config is the content of a node's configuration file. Everything is there and
// nothing on the command line, which every user of the machine can read.
func (s site) config(a fleet.Assignment, dir string) ([]byte, error) {
	if a.Relay {
		return s.relayConfig(dir)
	}
	own := s.own(a, dir)
	values := map[string]any{}
	if a.Memory > 0 {
		values["maxmemory"] = strconv.FormatInt(int64(spec.MaxMemory(spec.DefaultsV1, a.Memory)), 10)
	}
	for _, name := range slices.Sorted(maps.Keys(a.Parameters)) {
		_, isOwn := own[name]
		if name == "maxmemory" && s.Flags[name] != nil { // the assignment has only a default
			continue
		}
		if _, isSite := s.Flags[name]; isOwn || isSite && !isSiteDefault(name) || name == "config" {
			return nil, fmt.Errorf("unknown parameter %s", name)
		}
		values[name] = a.Parameters[name]
	}
	maps.Copy(values, s.Flags)
	for name, value := range a.Parameters {
		if isSiteDefault(name) {
			values[name] = value
		}
	}
	maps.Copy(values, own)
	b, err := marshalConfig(values)
	if err != nil {
		return nil, fmt.Errorf("write the node's configuration: %w", err)
	}
	return b, nil
}

// marshalConfig writes a configuration file: sorted keys, and list items without indentation.
func marshalConfig(values map[string]any) ([]byte, error) {
	var b bytes.Buffer
	enc := yaml.NewEncoder(&b)
	enc.SetIndent(2)
	enc.CompactSeqIndent()
	err := errors.Join(enc.Encode(values), enc.Close())
	return b.Bytes(), err
}

// args is the command line of a node, or of the relay.
func args(a fleet.Assignment, configFile string) []string {
	command := "node"
	if a.Relay {
		command = "relay"
	}
	return []string{command, "--config", configFile}
}

// environment is a node's, made from the agent's: without REDOUBT_ variables, which
// would go before the configuration file.
func (s site) environment(agent []string, a fleet.Assignment) []string {
	env := slices.DeleteFunc(slices.Clone(agent), func(kv string) bool {
		return strings.HasPrefix(kv, "REDOUBT_") || strings.HasPrefix(kv, "GOMEMLIMIT=")
	})
	env = append(env, s.Env...) // of two, the last one counts
	if !a.Relay {
		// An older engine ignores the variable, but would refuse the key in its file. A node runs in its directory.
		env = append(env, "REDOUBT_SNAPSHOT_SOCKET="+snapsocket.Name)
	}
	if a.Memory > 0 {
		env = append(env, "GOMEMLIMIT="+strconv.FormatInt(share(a, heapShare), 10))
	}
	return env
}

func share(a fleet.Assignment, percent int64) int64 { return int64(a.Memory) / 100 * percent }

// What a node shows to its clients; it reads these files again when they change.
const (
	certFile = "tls/cert.pem"
	keyFile  = "tls/key.pem"
)

// etcdFile is what a node shows to etcd. It is read for each connection, so certificate and key are in
// one file, and change together.
const etcdFile = "tls/etcd.pem"

// renewable tells whether a process that was started with one assignment is what
// another one says once it has that one's certificate.
func renewable(a, b fleet.Assignment) bool {
	other := func(x, y *fleet.TLS) bool { return x != nil && y != nil && *x != *y }
	return (other(a.TLS, b.TLS) || other(a.Etcd, b.Etcd)) && !needsRestart(a, b)
}
