package mirrorcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/jobs/switchover"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
)

// checkTimeout bounds the check of the destination at the start.
const checkTimeout = 30 * time.Second

func (o *options) run(cmd *cobra.Command, s *target.Session, _ []string) (err error) {
	ctx, cancel := s.WhileRunning(cmd.Context())
	defer cancel()
	cfg := o.config
	if cfg.To, err = o.to.Open(ctx, &s.Conn, s.Log); err != nil {
		return err
	}
	defer cfg.To.Close()
	if cfg.Source = s.History(); o.forget {
		return forget(cmd, cfg)
	}
	if cfg.Control, err = openControl(ctx, s); err != nil {
		return err
	}
	conn := s.Conn
	conn.Cluster = mirror.ServerFolder
	if cfg.Server, err = conn.OpenStore(ctx, s.Log, nil); err != nil {
		return err
	}
	defer cfg.Server.Close()
	if o.once {
		return copyOnce(ctx, cmd.OutOrStdout(), cfg)
	}
	if err := checkDestination(ctx, cfg); err != nil {
		return err
	}
	if err = o.serve(ctx, cfg); cmd.Context().Err() != nil {
		return nil
	}
	return cmp.Or(context.Cause(ctx), err)
}

// openControl returns the control plane's folder, or nil if the credentials are confined to the cluster's.
func openControl(ctx context.Context, s *target.Session) (*s3segments.Store, error) {
	conn := s.Conn
	conn.Cluster = mirror.ControlFolder
	store, err := conn.OpenStore(ctx, s.Log, nil)
	if err != nil {
		return nil, err
	}
	var answer interface{ HTTPStatusCode() int }
	err = store.List(ctx, bucketkeys.ControlState, func(s3segments.ObjectInfo) error { return nil })
	if errors.As(err, &answer) && answer.HTTPStatusCode() == http.StatusForbidden {
		s.Log.Warn("the control plane's state is not mirrored, because these credentials cannot read it", "folder", store.URL(""))
		store.Close()
		return nil, nil
	}
	return store, nil
}

// known reports whether a mirror to the destination has run before.
func known(ctx context.Context, cfg mirror.Config) (bool, error) {
	all, err := mirror.Statuses(ctx, cfg.Source.Etcd, cfg.Source.Name)
	return slices.ContainsFunc(all, func(s mirror.Status) bool { return s.Destination == cfg.To.URL("") }), err
}

func forget(cmd *cobra.Command, cfg mirror.Config) error {
	if found, err := known(cmd.Context(), cfg); !found {
		return cmp.Or(err, fmt.Errorf("the cluster has no mirror to %s; `redoubt status` lists its mirrors", cfg.To.URL("")))
	}
	return mirror.Forget(cmd.Context(), cfg.Source.Etcd, cfg.Source.Name, cfg.To.URL(""))
}

// paired reports whether either bucket has been part of a pair of regions.
func paired(ctx context.Context, cfg mirror.Config) (bool, error) {
	for _, store := range []*s3segments.Store{cfg.Source.Store, cfg.To} {
		if r, err := pairstore.Latest(ctx, store); err != nil {
			return false, fmt.Errorf("%s: %w", store.URL(""), err)
		} else if r != nil {
			return true, nil
		}
	}
	return false, nil
}

// checkDestination refuses a plain mirror that cannot work. One that has run before also starts during an outage.
func checkDestination(ctx context.Context, cfg mirror.Config) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	ranBefore, err := known(ctx, cfg)
	if err != nil {
		return err
	}
	inPair, err := paired(ctx, cfg)
	if err == nil && !inPair {
		err = mirror.New(cfg).Check(ctx)
	}
	if ranBefore && !errors.Is(err, mirror.ErrFenced) && !errors.Is(err, mirror.ErrOtherHistory) {
		return nil
	}
	return err
}

func copyOnce(ctx context.Context, w io.Writer, cfg mirror.Config) error {
	if r, err := pairstore.Latest(ctx, cfg.To); err != nil {
		return fmt.Errorf("%s: %w", cfg.To.URL(""), err)
	} else if r != nil {
		return errors.New("the destination is a region of a pair: run the mirror without --once")
	}
	if err := mirror.New(cfg).Once(ctx); err != nil {
		return err
	}
	s, err := mirror.ReadHeartbeat(ctx, cfg.To)
	if s != nil {
		_, err = fmt.Fprintf(w, "%s has every write that was acknowledged before %s\n", s.Destination, s.AsOf.Format(time.RFC3339))
	}
	return err
}

// serve runs the daemon until ctx ends.
func (o *options) serve(ctx context.Context, cfg mirror.Config) (err error) {
	c, registry := cfg.Source, prometheus.NewRegistry()
	registry.MustRegister(mirror.Collector(c.Etcd, func() []string { return []string{c.Name} }))
	metrics, err := o.metrics.Start(ctx, registry, func() error { return nil })
	if err != nil {
		return err
	}
	if metrics != nil {
		defer func() { err = errors.Join(err, metrics.Close()) }()
	}
	c.Logger.Info("the mirror is running", "cluster", c.Name, "to", cfg.To.URL(""))
	return switchover.Open(switchover.Config{Cluster: c, Other: cfg.To, Mirror: cfg}).Run(ctx)
}
