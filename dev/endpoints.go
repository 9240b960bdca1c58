package dev

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdpick"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/sys/atomicfile"
)

// ErrNotRunning: no dev runs on the directory.
var ErrNotRunning = errors.New("dev: not running")

const endpointsName = "redoubt.json"

// Endpoints is where the parts of a running dev are reached: what redoubt.json
// holds. It has a secret in it, so only the owner may read the file.
type Endpoints struct {
	PID     int       `json:"pid"`
	Started time.Time `json:"started"`
	Version string    `json:"version"` // of the redoubt program
	Cluster string    `json:"cluster"`
	Etcd    []string  `json:"etcd"` // client URLs: unix:// and a socket's path
	S3      S3        `json:"s3"`
	Metrics string    `json:"metrics,omitempty"` // URL of /metrics
	Nodes   []Node    `json:"nodes"`
	Primary string    `json:"primary,omitempty"` // address that reaches the primary, whichever node that is
	Reader  string    `json:"reader,omitempty"`  // and a replica
	TLSCA   string    `json:"tls_ca,omitempty"`  // file with the nodes' authority
	API     *API      `json:"api,omitempty"`     // nil without a control plane

	// ClusterEndpoint reaches some node, also over TLS, for cluster clients to start from. It is empty unless the
	// nodes' own ports speak the cluster protocol.
	ClusterEndpoint string `json:"cluster_endpoint,omitempty"`

	// PasswordFile has the password that clients log in with; empty without.
	PasswordFile string `json:"password_file,omitempty"`
	// EncryptionKey names the keys of the cluster as --encryption-key does, good in any
	// working directory; EncryptSnapshots is the flag of that name.
	EncryptionKey    []string `json:"encryption_key,omitempty"`
	EncryptSnapshots bool     `json:"encrypt_snapshots,omitempty"`
}

// Shards returns the numbers of the shards that have nodes.
func (e Endpoints) Shards() (shards []int) {
	for _, n := range e.Nodes {
		shards = append(shards, n.Shard)
	}
	return slices.Compact(shards)
}

func (e Endpoints) dialEtcd() (*clientv3.Client, error) {
	return etcdset.New(etcdClientConfig(e.Etcd))
}

func etcdClientConfig(endpoints []string) clientv3.Config {
	return clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop(), DialOptions: etcdpick.DialOptions()}
}

// API is where the control plane is reached.
type API struct {
	URL       string `json:"url"`
	CAFile    string `json:"ca_file"`
	TokenFile string `json:"token_file"` // with an administrator's token
}

// S3 is an S3 endpoint and the place in it.
type S3 struct {
	Endpoint  string `json:"endpoint"` // URL
	Bucket    string `json:"bucket"`
	Prefix    string `json:"prefix"`
	Region    string `json:"region"`
	AccessKey string `json:"access_key"`
	SecretKey string `json:"secret_key"`
	// CredentialsFile has the two in the AWS tools' format.
	CredentialsFile string `json:"credentials_file"`
}

// URL names the place as s3://bucket/prefix.
func (s S3) URL() string {
	if s.Prefix == "" {
		return "s3://" + s.Bucket
	}
	return "s3://" + s.Bucket + "/" + s.Prefix
}

// Node is a node's id and the address clients reach it at.
type Node struct {
	ID      string `json:"id"`
	Shard   int    `json:"shard,omitempty"`
	Address string `json:"address"`
	// TLSAddress is where clients reach it over TLS; empty without.
	TLSAddress string `json:"tls_address,omitempty"`
	// Sentinel is where it answers as a Redis Sentinel; empty without.
	Sentinel string `json:"sentinel,omitempty"`
	// ClusterAddress is where it serves cluster clients alongside standalone ones; empty without.
	ClusterAddress string `json:"cluster_address,omitempty"`
}

// ReadEndpoints finds the dev that runs on a directory. ErrNotRunning when none
// does, also when a killed one has left its redoubt.json behind.
func ReadEndpoints(dir string) (Endpoints, error) {
	var e Endpoints
	path := filepath.Join(dir, endpointsName)
	held, pid, err := holder(dir)
	if err != nil {
		return e, fmt.Errorf("dev: look at the lock of %s: %w", dir, err)
	}
	b, err := os.ReadFile(path)
	switch {
	case errors.Is(err, os.ErrNotExist) && held:
		return e, fmt.Errorf("%w: the one with pid %d on %s is still starting, or stopping", ErrNotRunning, pid, dir)
	case errors.Is(err, os.ErrNotExist):
		return e, fmt.Errorf("%w: there is no %s", ErrNotRunning, path)
	case err != nil:
		return e, fmt.Errorf("dev: %w", err)
	}
	if err := json.Unmarshal(b, &e); err != nil {
		return e, fmt.Errorf("dev: read %s: %w", path, err)
	}
	if !held || pid != e.PID {
		return e, fmt.Errorf("%w: the one with pid %d that wrote %s is gone", ErrNotRunning, e.PID, path)
	}
	return e, nil
}

// ErrStopped: the dev that was worked on runs no more.
var ErrStopped = errors.New("redoubt dev has stopped")

// runningPoll is how often it is looked whether a dev still runs.
const runningPoll = 500 * time.Millisecond

// WhileRunning ends with ctx, and with ErrStopped when the dev of a pid has left its directory: its
// etcd will not come back at the same address.
func WhileRunning(ctx context.Context, dir string, pid int) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		tick := time.NewTicker(runningPoll)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
			if e, err := ReadEndpoints(dir); errors.Is(err, ErrNotRunning) || err == nil && e.PID != pid {
				cancel(ErrStopped)
				return
			}
		}
	}()
	return ctx, func() { cancel(nil); <-done }
}

// write puts the endpoints into the directory, as a whole or not at all.
func (e Endpoints) write(dir string) error {
	b, err := json.MarshalIndent(e, "", "  ")
	if err != nil {
		return fmt.Errorf("dev: encode %s: %w", endpointsName, err)
	}
	return writeFile(filepath.Join(dir, endpointsName), append(b, '\n'))
}

func removeEndpoints(dir string) error {
	err := os.Remove(filepath.Join(dir, endpointsName))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}

// writeFile durably replaces a file that only its owner can read.
func writeFile(path string, b []byte) error {
	if err := atomicfile.Write(path, b, 0o600); err != nil {
		return fmt.Errorf("dev: write %s: %w", path, err)
	}
	return nil
}
