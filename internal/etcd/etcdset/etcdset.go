// Package etcdset is the set of etcd clusters that hold the logs of one installation.
//
// Every process is configured with one etcd, called main. Main has the registry of the others, one key each under
// etcdkeys.Etcds. Enable attaches a pool to main's client, and Client returns the client of any registered etcd from it.
// So code passes one client around, however many etcd clusters there are.
//
// All etcd clusters are reached with the same credentials. Requests are sent once, with the client's own retries.
package etcdset

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

const (
	// Main is the name of the etcd that processes are configured with.
	Main = "main"
	// probePrefix begins the short-lived keys by which Register recognizes an etcd.
	probePrefix = etcdkeys.Etcds + "."
)

// The kinds of error that a caller can correct.
var (
	ErrNotFound = errors.New("unknown etcd cluster")
	ErrInvalid  = errors.New("invalid etcd cluster")
	ErrConflict = errors.New("etcd cluster in use")
)

// Etcd is one etcd cluster. Its JSON form is stored.
type Etcd struct {
	Name      string   `json:"-"`
	Endpoints []string `json:"endpoints,omitempty"`
	// Draining says that it gets no new shards, and that resharding should replace those that it has.
	Draining bool `json:"draining,omitempty"`

	revision int64 // of its key
}

// Unchanged is a condition, for a transaction in main, that e is still as it was read.
func (e Etcd) Unchanged() clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(etcdkeys.Etcds+e.Name), "=", e.revision)
}

// List returns main, and then the registered etcd clusters by name.
func List(ctx context.Context, main *clientv3.Client) ([]Etcd, error) {
	all, _, err := list(ctx, main)
	return all, err
}

func list(ctx context.Context, main *clientv3.Client) (all []Etcd, revision int64, err error) {
	resp, err := main.Get(clientv3.WithRequireLeader(ctx), etcdkeys.Etcds, clientv3.WithPrefix())
	if err != nil {
		return nil, 0, fmt.Errorf("list the etcd clusters: %w", err)
	}
	all, err = parse(resp.Kvs)
	if err == nil {
		all[0].Endpoints = main.Endpoints()
	}
	return all, resp.Header.Revision, err
}

func parse(kvs []*mvccpb.KeyValue) ([]Etcd, error) {
	all := []Etcd{{Name: Main}}
	for _, kv := range kvs {
		if strings.HasPrefix(string(kv.Key), probePrefix) {
			continue
		}
		e := Etcd{Name: strings.TrimPrefix(string(kv.Key), etcdkeys.Etcds), revision: kv.ModRevision}
		if err := json.Unmarshal(kv.Value, &e); err != nil {
			return nil, fmt.Errorf("%w: etcd key %q: %w", ErrInvalid, kv.Key, err)
		}
		if e.Name == Main {
			all[0] = e
		} else {
			all = append(all, e)
		}
	}
	return all, nil
}

// Find returns the etcd of a name. Error: ErrNotFound.
func Find(all []Etcd, name string) (Etcd, error) {
	if i := slices.IndexFunc(all, func(e Etcd) bool { return e.Name == name }); i >= 0 {
		return all[i], nil
	}
	var names []string
	for _, e := range all {
		names = append(names, e.Name)
	}
	return Etcd{}, fmt.Errorf("%w %q; the registered ones are: %s", ErrNotFound, name, strings.Join(names, ", "))
}

// Get reads one etcd from the registry. Error: ErrNotFound.
func Get(ctx context.Context, main *clientv3.Client, name string) (Etcd, error) {
	all, err := List(ctx, main)
	if err != nil {
		return Etcd{}, err
	}
	return Find(all, name)
}

// SetDraining starts or stops draining an etcd, which may be main. Error: ErrNotFound.
func SetDraining(ctx context.Context, main *clientv3.Client, name string, draining bool) error {
	for {
		e, err := Get(ctx, main, name)
		if err != nil || e.Draining == draining {
			return err
		}
		e.Draining = draining
		if stored, err := store(ctx, main, e); stored || err != nil {
			return err
		}
	}
}

// store writes e unless its key has changed or a guard fails.
func store(ctx context.Context, main *clientv3.Client, e Etcd, guards ...clientv3.Cmp) (stored bool, err error) {
	if e.Name == Main {
		e.Endpoints = nil // each process has its own
	}
	value, err := json.Marshal(e)
	if err != nil {
		return false, err
	}
	resp, err := main.Txn(ctx).If(append(guards, e.Unchanged())...).Then(clientv3.OpPut(etcdkeys.Etcds+e.Name, string(value))).Commit()
	if err != nil {
		return false, fmt.Errorf("update etcd cluster %s: %w", e.Name, err)
	}
	return resp.Succeeded, nil
}

// Unregister deletes e from the registry. The caller has made sure that it has no shards. Error: ErrConflict, if e
// has changed since it was read.
func Unregister(ctx context.Context, main *clientv3.Client, e Etcd) error {
	resp, err := main.Txn(ctx).If(e.Unchanged()).Then(clientv3.OpDelete(etcdkeys.Etcds + e.Name)).Commit()
	switch {
	case err != nil:
		return fmt.Errorf("remove etcd cluster %s: %w", e.Name, err)
	case !resp.Succeeded:
		return fmt.Errorf("%w: %s was changed during its removal; try again", ErrConflict, e.Name)
	}
	return nil
}
