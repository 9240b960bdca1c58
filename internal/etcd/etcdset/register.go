package etcdset

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

const (
	// MaxEtcds includes main. A node has a connection to every member of each etcd that its cluster uses.
	MaxEtcds     = 64
	maxEndpoints = 16
	// probeTimeout is how long an etcd may take to answer Register.
	probeTimeout = 5 * time.Second
)

var nameForm = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,39}$`)

// Register adds an etcd cluster, or changes its endpoints. It refuses one that does not answer, or that is registered
// under another name. A name can be given to a different etcd only while the previous one does not answer.
// Repeating a registration contacts only main. Errors: ErrInvalid, ErrConflict.
func Register(ctx context.Context, main *clientv3.Client, name string, endpoints []string) error {
	if err := Check(name, endpoints, main.Endpoints()); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	for {
		all, revision, err := list(ctx, main)
		if err != nil {
			return err
		}
		e, unknown := Find(all, name)
		switch {
		case slices.Equal(e.Endpoints, endpoints):
			return refresh(ctx, main)
		case unknown != nil && len(all) >= MaxEtcds:
			return fmt.Errorf("%w: there can be at most %d etcd clusters", ErrInvalid, MaxEtcds)
		}
		e.Name, e.Endpoints = name, endpoints
		if err := probe(ctx, main, e, all); err != nil {
			return err
		}
		if _, err := store(ctx, main, e, clientv3.Compare(clientv3.ModRevision(etcdkeys.Etcds), "<", revision+1).WithPrefix()); err != nil {
			return err
		}
	}
}

// Check validates a registration without contacting any etcd.
func Check(name string, endpoints, mainEndpoints []string) error {
	switch {
	case name == Main:
		return fmt.Errorf("the name %q is reserved for the etcd given by --etcd", Main)
	case !nameForm.MatchString(name):
		return fmt.Errorf("the name must be 1 to 40 lowercase letters, digits and hyphens, and not begin with a hyphen: %q", name)
	case len(endpoints) == 0 || len(endpoints) > maxEndpoints:
		return fmt.Errorf("it needs 1 to %d endpoints, not %d", maxEndpoints, len(endpoints))
	}
	scheme := "http"
	if len(mainEndpoints) > 0 && strings.HasPrefix(mainEndpoints[0], "https:") {
		scheme = "https"
	}
	for i, e := range endpoints {
		switch u, err := url.Parse(e); {
		case err == nil && u.User != nil:
			return fmt.Errorf("endpoint %q must not contain a login", u.Redacted())
		case err != nil || u.Hostname() == "" || u.Scheme+"://"+u.Host != strings.TrimSuffix(e, "/"):
			return fmt.Errorf("endpoint %q is not a URL such as %s://10.0.0.1:2379", e, scheme)
		case u.Scheme != scheme:
			return fmt.Errorf("endpoint %q must begin with %s, because all etcd clusters share the TLS settings of the main one", e, scheme)
		case u.Port() == "":
			return fmt.Errorf("endpoint %q has no port; etcd's default is 2379", e)
		case slices.Contains(endpoints[:i], e):
			return fmt.Errorf("endpoint %q is listed twice", e)
		}
	}
	return nil
}

// probe writes a key to e, and checks that exactly the expected endpoints have it. Cluster IDs would not do: two etcd
// clusters with the same configuration have the same one.
func probe(ctx context.Context, main *clientv3.Client, e Etcd, registered []Etcd) error {
	p, err := poolOf(main)
	if err != nil {
		return err
	}
	key := probePrefix + rand.Text()
	if _, err := p.doAt(ctx, e.Endpoints, clientv3.OpPut(key, "")); err != nil {
		return fmt.Errorf("%w: cannot write to %s; check that it runs, and that it accepts the main etcd's client certificates: %w",
			ErrInvalid, strings.Join(e.Endpoints, ","), err)
	}
	defer p.doAt(context.WithoutCancel(ctx), e.Endpoints, clientv3.OpDelete(key)) // a key that is left is ignored
	get := clientv3.OpGet(key)
	if resp, err := main.Do(ctx, get); err != nil {
		return fmt.Errorf("read the main etcd: %w", err)
	} else if resp.Get().Count > 0 {
		return fmt.Errorf("%w: these endpoints belong to the main etcd", ErrConflict)
	}
	var g errgroup.Group
	expect := func(endpoints []string, same bool, otherwise error) {
		g.Go(func() error {
			if resp, err := p.doAt(ctx, endpoints, get); err == nil && (resp.Get().Count > 0) != same {
				return otherwise
			}
			return ctx.Err()
		})
	}
	for _, endpoint := range e.Endpoints {
		expect([]string{endpoint}, true, fmt.Errorf("%w: the endpoints belong to different etcd clusters", ErrInvalid))
	}
	for _, other := range registered[1:] {
		if other.Name == e.Name {
			expect(other.Endpoints, true, fmt.Errorf("%w: %s is the name of another etcd, which runs at %s", ErrConflict, e.Name, strings.Join(other.Endpoints, ",")))
		} else {
			expect(other.Endpoints, false, fmt.Errorf("%w: this etcd is already registered as %s", ErrConflict, other.Name))
		}
	}
	return g.Wait()
}

// doAt sends one request over a connection of its own.
func (p *pool) doAt(ctx context.Context, endpoints []string, op clientv3.Op) (clientv3.OpResponse, error) {
	cli, err := p.dial(endpoints)
	if err != nil {
		return clientv3.OpResponse{}, err
	}
	defer cli.Close()
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return cli.Do(ctx, op)
}
