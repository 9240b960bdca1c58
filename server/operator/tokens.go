package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/server/login"
	"github.com/redoubtdb/redoubt/server/roster"
)

// Tokens lists the join tokens that are valid. It does not wait for a quorum.
func (in *Installation) Tokens(ctx context.Context) ([]roster.TokenInfo, error) {
	if _, quorum := in.view(ctx); !quorum {
		return nil, refuseNoQuorum
	}
	return in.awaitTokens(ctx)
}

func (in *Installation) awaitTokens(ctx context.Context) (all []roster.TokenInfo, err error) {
	err = in.write(ctx, func(ctx context.Context) (err error) {
		all, err = roster.Tokens(ctx, in.etcd)
		return err
	})
	return all, err
}

// RevokeTokens revokes the join token with an ID, or all for "", and returns their number.
func (in *Installation) RevokeTokens(ctx context.Context, id string) (revoked int, _ error) {
	all, err := in.awaitTokens(ctx)
	for _, t := range all {
		if cmp.Or(id, t.ID) != t.ID {
			continue
		}
		if err := in.write(ctx, func(ctx context.Context) error { return t.Revoke(ctx, in.etcd) }); err != nil {
			return revoked, err
		}
		in.audit(ctx, "join-token.delete", "join-token/"+t.ID)
		revoked++
	}
	if err == nil && revoked == 0 && id != "" {
		err = fmt.Errorf("join token: %w; `redoubt server token ls` lists the valid ones", admin.ErrNotFound)
	}
	return revoked, err
}

// RotateTokens revokes the join tokens and the servers' API tokens, or with everything all API tokens. Each server then
// creates its next one. It returns the number of API tokens that remain valid.
func (in *Installation) RotateTokens(ctx context.Context, everything bool) (kept int, _ error) {
	if _, err := in.RevokeTokens(ctx, ""); err != nil {
		return 0, err
	}
	var all []wire.Token
	tokens := token.Open(in.etcd)
	if err := in.write(ctx, func(ctx context.Context) (err error) {
		all, err = tokens.List(ctx)
		return err
	}); err != nil {
		return 0, err
	}
	for _, t := range all {
		if !everything && !strings.HasPrefix(t.CreatedBy, login.Creator) {
			kept++
			continue
		}
		if err := in.write(ctx, func(ctx context.Context) error {
			if err := tokens.Revoke(ctx, t.ID); !errors.Is(err, token.ErrNotFound) {
				return err
			}
			return nil
		}); err != nil {
			return kept, err
		}
		in.audit(ctx, "token.delete", "token/"+t.ID)
	}
	return kept, in.write(ctx, func(ctx context.Context) error {
		own, err := in.Dir.APIToken()
		if err == nil {
			_, err = tokens.Authenticate(ctx, own)
		}
		if err != nil {
			return fmt.Errorf("waiting for this server's new API token: %w", err)
		}
		return nil
	})
}
