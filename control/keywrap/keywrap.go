// Package keywrap wraps the private keys that the control plane keeps in etcd, and unwraps them on
// hosts. Each is bound to its cluster and to what it is for, so that a KMS can let hosts have the keys
// of certificates and keep those of authorities from them.
//
// No request to a KMS holds anybody up for long, and on hosts none holds up anything: see Opener.
package keywrap

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
)

// Purpose is what a private key is for: redoubt:purpose in the encryption context.
type Purpose string

// Purposes.
const (
	Authority   Purpose = "authority"
	Certificate Purpose = "certificate"
	Import      Purpose = "import" // the login to an import's sources
)

// patience bounds a request. After one that took so long, others fail at once for rest: the
// control plane has other things to do for other clusters.
const (
	patience = 3 * time.Second
	rest     = 10 * time.Second
)

// Keys are those of --encryption-key. nil is none. Its methods may be called concurrently.
type Keys struct {
	all  *masterkey.Keys
	byID map[string]*key
}

type key struct {
	master *masterkey.Keys

	mu     sync.Mutex
	silent error // of the last request that was not answered
	until  time.Time
}

// Open takes keys as --encryption-key names them. It asks no KMS.
func Open(specs []string) (*Keys, error) {
	all, err := masterkey.Open(specs)
	if err != nil {
		return nil, err
	}
	k := &Keys{all: all, byID: map[string]*key{}}
	for _, id := range all.IDs() {
		k.byID[id] = &key{master: all.Only(id)}
	}
	return k, nil
}

// IDs name the keys, in their order, the same on every machine. They are no secret.
func (k *Keys) IDs() []string {
	if k == nil {
		return nil
	}
	return k.all.IDs()
}

// Wrap wraps a private key by the key of this id.
func (k *Keys) Wrap(ctx context.Context, id, cluster string, p Purpose, private string) (fleet.WrappedKey, error) {
	var text []byte
	err := k.ask(ctx, id, func(ctx context.Context, master *masterkey.Keys) error {
		w, err := master.Wrap(ctx, []byte(private), bound(cluster, p))
		if err == nil {
			text, err = json.Marshal(w)
		}
		return err
	})
	if err != nil {
		return fleet.WrappedKey{}, fmt.Errorf("wrap a private key: %w", err)
	}
	return fleet.WrappedKey{By: id, Text: string(text)}, nil
}

// Unwrap undoes Wrap.
func (k *Keys) Unwrap(ctx context.Context, cluster string, p Purpose, wrapped fleet.WrappedKey) (string, error) {
	var private []byte
	err := k.ask(ctx, wrapped.By, func(ctx context.Context, master *masterkey.Keys) error {
		var w masterkey.Wrapped
		err := json.Unmarshal([]byte(wrapped.Text), &w)
		if err == nil {
			private, err = master.Unwrap(ctx, w, bound(cluster, p))
		}
		return err
	})
	if err != nil {
		return "", fmt.Errorf("unwrap a private key: %w", err)
	}
	return string(private), nil
}

func bound(cluster string, p Purpose) map[string]string {
	return map[string]string{"redoubt:cluster": cluster, "redoubt:purpose": string(p)}
}

// find returns a key without a master if the ID is unknown.
func (k *Keys) find(id string) *key {
	if k == nil {
		return &key{}
	}
	if one := k.byID[id]; one != nil {
		return one
	}
	return &key{master: k.all.Only(id)} // a rotation may have added it to a file
}

func (k *Keys) ask(ctx context.Context, id string, request func(context.Context, *masterkey.Keys) error) error {
	one := k.find(id)
	if one.master == nil {
		return fmt.Errorf("it requires the key %s: add it to --encryption-key", id)
	}
	one.mu.Lock()
	silent, until := one.silent, one.until
	one.mu.Unlock()
	if time.Now().Before(until) {
		return silent
	}
	short, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := request(short, one.master)
	if err != nil && short.Err() != nil && ctx.Err() == nil {
		one.mu.Lock()
		one.silent, one.until = err, time.Now().Add(rest)
		one.mu.Unlock()
	}
	return err
}
