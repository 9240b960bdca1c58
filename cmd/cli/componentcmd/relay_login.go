package componentcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/internal/crypto/idtoken/source"
	"github.com/redoubtdb/redoubt/relay/endpoint"
)

// loginOptions are the flags with which a sidecar logs its clients in.
type loginOptions struct {
	user, tokenFile, stsAudience string
}

func (o *loginOptions) addFlags(set *pflag.FlagSet) {
	set.StringVar(&o.user, "login-user", "", "with --nodes: log every client in as this OIDC user; any local process gets that login")
	set.StringVar(&o.tokenFile, "login-token-file", "", "file with the token for --login-user; it is read again when it changes")
	set.StringVar(&o.stsAudience, "login-sts-audience", "", "get the token for --login-user from AWS STS, for this audience")
}

// check refuses flags that do not fit each other, or the rest of the sidecar's settings.
func (o *loginOptions) check(cfg endpoint.SidecarConfig) error {
	o.user, o.stsAudience = strings.TrimSpace(o.user), strings.TrimSpace(o.stsAudience)
	switch {
	case *o == loginOptions{}:
		return nil
	case o.user == "":
		return errors.New("a token needs --login-user")
	case (o.tokenFile == "") == (o.stsAudience == ""):
		return errors.New("--login-user needs either --login-token-file or --login-sts-audience")
	case idtoken.Redact(o.tokenFile) != o.tokenFile:
		return errors.New("--login-token-file takes the name of a file, not the token")
	}
	if err := spec.CheckName(idtoken.Redact(o.user)); err != nil {
		return fmt.Errorf("--login-user: %w", err)
	}
	if err := cfg.CheckLogin(); err != nil {
		return fmt.Errorf("--login-user: %w", err)
	}
	return nil
}

// open gets the first token. It returns no login without the flags.
func (o *loginOptions) open(ctx context.Context) (_ *endpoint.SidecarLogin, stop func(), _ error) {
	switch {
	case o.tokenFile != "":
		file, err := source.OpenFile(o.tokenFile)
		if err != nil {
			return nil, nil, fmt.Errorf("--login-token-file: %w", err)
		}
		return &endpoint.SidecarLogin{User: o.user, Token: file.Token}, func() {}, nil
	case o.stsAudience != "":
		sts, err := source.OpenSTS(ctx, o.stsAudience)
		if err != nil {
			return nil, nil, fmt.Errorf("--login-sts-audience: %w", err)
		}
		return &endpoint.SidecarLogin{User: o.user, Token: sts.Token}, sts.Close, nil
	}
	return nil, func() {}, nil
}
