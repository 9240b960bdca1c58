package certs

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/keywrap"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
)

// Tend makes a cluster's authority, takes a rotation a step further, and wraps keys that are not
// wrapped by the first of Keys. With an error it returns how things stand, if that is known.
func (i *Issuer) Tend(ctx context.Context, cluster string, generation int64) (reconcile.Authority, error) {
	was, err := i.readOrMake(ctx, cluster, generation)
	if err != nil {
		return reconcile.Authority{}, err
	}
	stands, err := i.describe(was)
	if err != nil || !i.Clock.Verdict().Believed() {
		return stands, err
	}
	is, err := i.save(ctx, cluster, was, was.rotated(generation, stands.Signer.NotAfter, i.now(), cmp.Or(i.Overlap, DefaultOverlap)))
	if err != nil {
		return stands, err
	}
	return i.describe(is)
}

// Borrow describes a cluster's authority for a drill, which takes no part in its rotations.
func (i *Issuer) Borrow(ctx context.Context, cluster string, generation int64) (reconcile.Authority, error) {
	k, err := i.readOrMake(ctx, cluster, 0)
	if err != nil {
		return reconcile.Authority{}, err
	}
	a, err := i.describe(k)
	return reconcile.Authority{Bundle: a.Bundle, Signer: a.Signer, Generation: generation}, err
}

func (i *Issuer) describe(k kept) (reconcile.Authority, error) {
	signer, err := k.certificate()
	if err != nil {
		return reconcile.Authority{}, err
	}
	a := reconcile.Authority{Bundle: k.bundle(), Signer: signer, Generation: k.Generation, Retiring: k.Previous != ""}
	if k.Next != nil {
		a.HandOver = k.handOverAt(signer.NotAfter, cmp.Or(i.Overlap, DefaultOverlap))
	}
	return a, nil
}

func (p pair) certificate() (*x509.Certificate, error) {
	certs, err := pki.ParseCertificates([]byte(p.Certificate))
	if err != nil {
		return nil, err
	}
	return certs[0], nil
}

// Retire ends the trust in authorities that sign no more.
func (i *Issuer) Retire(ctx context.Context, cluster string) error {
	k, err := i.read(ctx, cluster)
	if err != nil || k.Previous == "" {
		return err
	}
	k.Previous = ""
	_, err = i.write(ctx, cluster, k)
	return err
}

// WrapAll wraps the keys of all authorities, also of those that have outlived their clusters.
func (i *Issuer) WrapAll(ctx context.Context) error {
	resp, err := i.Etcd.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return err
	}
	var failed error
	for _, kv := range resp.Kvs {
		cluster := string(kv.Key[len(prefix):])
		k, err := i.read(ctx, cluster)
		if err == nil {
			_, err = i.save(ctx, cluster, k, k)
		}
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("certificate authority of cluster %s: %w", cluster, err))
		}
	}
	return failed
}

func (i *Issuer) readOrMake(ctx context.Context, cluster string, generation int64) (kept, error) {
	k, err := i.read(ctx, cluster)
	if err != nil || k.revision != 0 {
		return k, err
	}
	k, err = i.save(ctx, cluster, k, kept{Generation: generation})
	if errors.Is(err, errChanged) { // somebody made one meanwhile
		return i.read(ctx, cluster)
	}
	return k, err
}

// save completes the pairs of is, and writes it unless it is as it was.
func (i *Issuer) save(ctx context.Context, cluster string, was, is kept) (_ kept, err error) {
	if is.pair, err = i.complete(ctx, cluster, is.pair); err != nil {
		return was, err
	}
	if is.Next != nil {
		next, err := i.complete(ctx, cluster, *is.Next)
		if err != nil {
			return was, err
		}
		if next != *is.Next {
			is.Next = &next
		}
	}
	if is == was {
		return was, nil
	}
	return i.write(ctx, cluster, is)
}

// complete makes an authority for an empty pair, and wraps its key by the first of Keys.
func (i *Issuer) complete(ctx context.Context, cluster string, p pair) (pair, error) {
	if p == (pair{}) {
		if !i.Clock.Verdict().Believed() {
			return p, reconcile.ErrClock
		}
		// Some clients tell authorities apart by their names alone.
		made, err := pki.NewAuthority(fmt.Sprintf("Redoubt %s %x", cluster, i.now().UnixMicro()), i.now())
		if err != nil {
			return p, err
		}
		private, err := made.KeyPEM()
		if err != nil {
			return p, err
		}
		p = pair{Certificate: string(made.CertPEM()), Key: string(private)}
	}
	ids := i.Keys.IDs()
	if len(ids) == 0 || p.Wrapped.By == ids[0] {
		return p, nil
	}
	private, err := i.private(ctx, cluster, p)
	if err != nil {
		return p, err
	}
	wrapped, err := i.Keys.Wrap(ctx, ids[0], cluster, keywrap.Authority, private)
	return pair{Certificate: p.Certificate, Wrapped: wrapped}, err
}

func (i *Issuer) private(ctx context.Context, cluster string, p pair) (string, error) {
	if p.Wrapped.By == "" {
		return p.Key, nil
	}
	return i.Keys.Unwrap(ctx, cluster, keywrap.Authority, p.Wrapped)
}

// authority is the one that signs for a cluster, made if there is none, and all that are trusted.
func (i *Issuer) authority(ctx context.Context, cluster string) (_ *pki.Authority, bundle string, err error) {
	k, err := i.readOrMake(ctx, cluster, 0)
	if err != nil {
		return nil, "", err
	}
	private, err := i.private(ctx, cluster, k.pair)
	if err != nil {
		return nil, "", err
	}
	ca, err := pki.ParseAuthority([]byte(k.Certificate), []byte(private))
	if err != nil {
		return nil, "", fmt.Errorf("etcd key %s: %w", prefix+cluster, err)
	}
	return ca, k.bundle(), nil
}

func (i *Issuer) read(ctx context.Context, cluster string) (k kept, err error) {
	resp, err := i.Etcd.Get(ctx, prefix+cluster)
	if err != nil || len(resp.Kvs) == 0 {
		return k, err
	}
	if err := json.Unmarshal(resp.Kvs[0].Value, &k); err != nil {
		return k, fmt.Errorf("etcd key %s: %w", resp.Kvs[0].Key, err)
	}
	k.revision = resp.Kvs[0].ModRevision
	return k, nil
}

var errChanged = errors.New("it was modified concurrently")

func (i *Issuer) write(ctx context.Context, cluster string, k kept) (kept, error) {
	value, err := json.Marshal(k)
	if err != nil {
		return k, err
	}
	key := prefix + cluster
	resp, err := i.Etcd.Txn(ctx).
		If(i.Fence.Holds(), clientv3.Compare(clientv3.ModRevision(key), "=", k.revision)).
		Then(clientv3.OpPut(key, string(value))).Commit()
	if err != nil {
		return k, err
	}
	if !resp.Succeeded {
		return k, cmp.Or(i.Fence.Check(ctx, i.Etcd), errChanged)
	}
	k.revision = resp.Header.Revision
	return k, nil
}
