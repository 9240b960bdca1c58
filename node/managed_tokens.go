package node

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"sync"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/node/auth/tokens"
)

// followIssuerKeys gives a verifier the keys in etcd, and passes its requests for new ones on, until ctx ends.
func followIssuerKeys(ctx context.Context, cluster *etcdfence.Cluster, verifier *tokens.Verifier, log *slog.Logger) error {
	var requesting sync.WaitGroup
	defer requesting.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	requesting.Go(func() {
		verifier.Requests.Run(ctx, func(ctx context.Context, id string) {
			if err := cluster.RequestIssuerKeys(ctx, id); err != nil {
				log.Warn("cannot ask the control plane for the new keys of a token's issuer", "err", err)
			}
		})
	})
	return cluster.WatchIssuerKeys(ctx, verifier.SetKeys)
}

// parseTrust reads etcdfence.User.OIDC. It returns nil for a user that does not log in with tokens.
func parseTrust(text string) (*idtoken.Acceptor, error) {
	if text == "" {
		return nil, nil
	}

	// A member from a newer version may narrow the rules, so ignoring it could let the wrong workload in.
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	var trust idtoken.Trust
	if err := decoder.Decode(&trust); err != nil {
		return nil, fmt.Errorf("its rules for tokens: %w", err)
	}
	acceptor, err := idtoken.NewAcceptor(trust)
	if err != nil {
		return nil, fmt.Errorf("its rules for tokens: %w", err)
	}
	return acceptor, nil
}
