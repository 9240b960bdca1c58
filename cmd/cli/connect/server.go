package connect

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/service"
)

// UseServer fills in the unset connection flags and the AWS variables from this machine's `redoubt server`. It does
// nothing if there is none, or if the user has named an etcd, a bucket or a dev.
func UseServer(cmd *cobra.Command, src *flags.Sources) (used bool, err error) {
	if max(src.From["etcd"], src.From["store"], src.From["dir"]) != flags.FromDefault {
		return false, nil
	}
	dir := home.Find()
	state, err := dir.Load()
	if errors.Is(err, home.ErrNotSetUp) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	secrets, err := dir.Secrets()
	if err != nil {
		return false, err
	}
	state.Shared.UseEnv(secrets.Env)
	if cmd.Name() != "recover" { // a recovery may use the reserve
		dir.ReserveSpace(state.Settings)
	}
	if dir == home.Default {
		if err := service.UseProxy(); err != nil {
			cmd.PrintErrln("Warning: cannot read the server's proxy settings:", err)
		}
	}
	for name, value := range dir.Flags(state, home.ControlCert) {
		if f := cmd.Flags().Lookup(name); f != nil && src.From[name] == flags.FromDefault {
			if err := f.Value.Set(value); err != nil {
				return false, fmt.Errorf("--%s of the server in %s: %w", name, dir, err)
			}
			src.From[name] = flags.FromFile
		}
	}
	return true, nil
}

// UseServerKey gives a store that the user has named the saved key of this machine's server, where that is safe: see
// home.Shared.SharesKeyWith. The key stays out of the environment, so no other store receives it.
// The result is advice for a failure to authenticate, or "" if there is no saved key.
func (c *Options) UseServerKey() (advice string) {
	dir := home.Find()
	state, noServer := dir.Load()
	secrets, unreadable := dir.Secrets()
	key, saved := secrets.SavedKey(state.Shared)
	if noServer != nil || unreadable != nil || !saved { // only root can read them, and other users have their own
		return ""
	}
	variables := home.Shared{Store: c.Store}.KeyVariables()
	if !state.Shared.SharesKeyWith(c.Store, c.Endpoint) {
		return fmt.Sprintf("The server's saved key was not used for this --store. To supply a key, set %s", variables)
	}
	c.AccessKey, c.SecretKey = key.ID, key.Secret
	return fmt.Sprintf("The server's saved key was used. To supply another, set %s", variables)
}
