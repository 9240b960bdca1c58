package regions

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/region/mirror"
)

// heritageKey holds sourceDefaults in the catalog's Extra. A catalog with settings and without it has the zero value.
const heritageKey = "heritage"

// heritageTimeout bounds the read from etcd.
const heritageTimeout = 5 * time.Second

// heritage is a cluster's mirror.Config.Extra.
func (s *Service) heritage(ctx context.Context, cluster string) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, heritageTimeout)
	defer cancel()
	c, err := s.Store.Clusters.Get(ctx, cluster)
	if err != nil {
		return nil, err
	}
	endpoint, err := s.endpointOf(ctx, &c.Spec)
	if err != nil {
		return nil, err
	}
	b, err := json.Marshal(sourceDefaults{c.Spec.Heritage(), c.Spec.NodeMemory, c.Spec.ClusterMode, endpoint})
	return map[string]string{heritageKey: string(b)}, err
}

// inherit completes a new standby's spec from its mirror. It can be repeated.
func (s *Service) inherit(ctx context.Context, cluster string) error {
	h, err := s.awaitHeritage(ctx, cluster)
	if err != nil {
		return fmt.Errorf("read the primary region's defaults: %w", err)
	}
	for {
		now, err := s.Store.Clusters.Get(ctx, cluster)
		if err != nil {
			return err
		}
		here, err := fleet.Open(s.Etcd, fleet.Options{}).Overview(ctx)
		if err != nil {
			return err
		}
		next := now.Spec
		if warning := inheritEndpoint(&next, h.Endpoint, here); warning != "" {
			event := wire.Event{Resource: wire.Clusters + "/" + cluster, Type: wire.Warning, Reason: wire.EventEndpointDiffers, Message: warning}
			if err := s.Store.Events.Add(ctx, event); err != nil {
				return err
			}
		}
		if h.applyTo(&next); reflect.DeepEqual(next, now.Spec) {
			return nil
		}
		_, err = s.Store.Clusters.Update(ctx, "the control plane", cluster, now.Version, next)
		if _, changed := errors.AsType[*store.VersionError](err); !changed {
			return err
		}
	}
}

// awaitHeritage waits until the mirror in this region's bucket has the cluster's settings.
func (s *Service) awaitHeritage(ctx context.Context, cluster string) (h sourceDefaults, err error) {
	own, err := s.open(ctx, s.Own, cluster)
	if err != nil {
		return h, err
	}
	defer own.Close()
	history := s.history(ctx, own, cluster)
	for {
		catalog, err := mirror.ReadCatalog(ctx, history)
		if err != nil {
			return h, err
		}
		if catalog != nil && catalog.Settings != nil {
			if text := catalog.Extra[heritageKey]; text != "" {
				err = json.Unmarshal([]byte(text), &h)
			}
			return h, err
		}
		if err := backoff.Sleep(ctx, pollEvery); err != nil {
			return h, err
		}
	}
}
