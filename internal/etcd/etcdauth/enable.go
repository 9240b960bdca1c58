package etcdauth

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// ErrNamesIgnored: etcd takes no user from a certificate, so auth locks everybody out.
var ErrNamesIgnored = errors.New("etcd does not know its clients by their certificates: start all its members with --client-cert-auth")

// rescuer is a root with a password that only one call of Enable knows.
const rescuer = "redoubt-rescue"

// Enable switches etcd's auth on, after Prepare. Whether etcd heeds the names in certificates shows
// only then: if it does not, auth is switched off again, and the error is ErrNamesIgnored.
func Enable(ctx context.Context, etcd *clientv3.Client) (err error) {
	if err := remove(ctx, etcd, rescuer); err != nil {
		return err
	}
	password := rand.Text()
	if _, err := etcd.UserAdd(ctx, rescuer, password); err != nil {
		return about(rescuer, err, nil)
	}
	defer func() { err = errors.Join(err, remove(ctx, etcd, rescuer)) }()
	if err := user(ctx, etcd, rescuer, Root); err != nil {
		return err
	}
	if _, err := etcd.AuthEnable(ctx); err != nil {
		return fmt.Errorf("switch etcd's auth on: %w", err)
	}
	for range etcd.Endpoints() { // members are asked in turn
		if _, err = etcd.Get(ctx, etcdkeys.Control); err != nil {
			break
		}
	}
	if !errors.Is(err, rpctypes.ErrUserEmpty) {
		return err
	}
	login, err := etcd.Authenticate(ctx, rescuer, password)
	if err == nil {
		_, err = etcd.AuthDisable(metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, login.Token))
	}
	return errors.Join(ErrNamesIgnored, err)
}
