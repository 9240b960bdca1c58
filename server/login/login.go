// Package login keeps the API token with which commands on a server use its control plane.
//
// Each machine has one admin token, in its directory. The token's creator names the machine, so that a removal or a
// recovery can revoke the tokens of machines that are gone.
package login

import (
	"context"
	"errors"
	"os"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
)

// Creator, followed by a machine's ID, is the creator of that machine's API token.
const Creator = "redoubt server "

// Ensure creates the admin token for commands on this machine, unless the saved one is valid.
func Ensure(ctx context.Context, etcd *clientv3.Client, dir home.Dir, self roster.Machine) error {
	tokens := token.Open(etcd)
	if saved, err := dir.APIToken(); err == nil {
		if _, err := tokens.Authenticate(ctx, saved); !errors.Is(err, token.ErrInvalid) {
			return err
		}
	}
	if err := Revoke(ctx, etcd, self); err != nil {
		return err
	}
	made, err := tokens.Create(ctx, Creator+self.ID, wire.NewToken{Role: wire.Admin, Description: "commands on server " + self.Name})
	if err != nil {
		return err
	}
	return dir.Write(home.Token, []byte(string(made.Secret)+"\n"))
}

// Revoke revokes the tokens of m, and of machines that are not in the roster.
func Revoke(ctx context.Context, etcd *clientv3.Client, m roster.Machine) error {
	tokens := token.Open(etcd)
	all, err := tokens.List(ctx)
	if err != nil {
		return err
	}
	v, err := roster.Read(ctx, etcd) // after the tokens, so that it has a machine that has just joined
	if err != nil {
		return err
	}
	for _, t := range all {
		id, isLogin := strings.CutPrefix(t.CreatedBy, Creator)
		if _, listed := v.ByID(id); isLogin && (!listed || id == m.ID) {
			if err := tokens.Revoke(ctx, t.ID); err != nil && !errors.Is(err, token.ErrNotFound) {
				return err
			}
		}
	}
	return nil
}

// OpenAPI returns a client of this machine's control plane.
func OpenAPI(dir home.Dir, state home.State) (*apiclient.Client, error) {
	ca, err := os.ReadFile(dir.Path(home.CA))
	if err != nil {
		return nil, err
	}
	return apiclient.New(apiclient.Config{URL: state.APIURL(), TokenSource: apiclient.TokenFile(dir.Path(home.Token)), CA: ca, Direct: true, UserAgent: "redoubt-server/" + buildinfo.Version()})
}
