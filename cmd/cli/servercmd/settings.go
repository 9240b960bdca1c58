package servercmd

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"regexp"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/operator"
	"github.com/redoubtdb/redoubt/server/roster"
)

// hostName matches the DNS names that a certificate can have.
var hostName = regexp.MustCompile(`^\w[\w-]{0,62}(\.\w[\w-]{0,62})*$`)

func newSet() *cobra.Command {
	cmd := &cobra.Command{
		Use: "set", Short: "Change settings or access keys on all servers", Args: usage.NoArgs,
		Long: `Changes what all servers share, once every running server has tried the new
values. From then on, they override each server's own flags, files and environment. An
empty value restores the default. "redoubt settings" shows the values in effect.

Every running server first tries a new mirror store or audit destination. A cluster's
parameters override the nodes' tuning, such as --segment-age.

New access keys, the webhook and --automatic-moves take effect at once, even while etcd
has no quorum. For other changes, the command restarts the servers and then the clusters,
one at a time. It first prints what restarts, and each old value, which undoes the
change. A server that is down adopts the change when it returns. Restarts that would
break etcd's quorum, or that lack room, are deferred until "redoubt server apply".`,
		Example: "  redoubt server set --access-keys new-keys.env\n  redoubt server set --endpoint-address db.example.com\n" +
			"  redoubt server set --webhook-url-file webhook.url --webhook-heartbeat 24h\n" +
			"  redoubt server set --mirror-store 'west=s3://shop-west/prod?region=eu-west-1' --segment-age 1s",
	}
	var o options
	set := cmd.Flags()
	keys := set.String("access-keys", "", "file with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, with AZURE_STORAGE_ACCOUNT and AZURE_STORAGE_KEY, or with a Google service account's key; or none to let each server use its own credentials")
	set.StringVar(&o.Shared.EndpointAddress, "endpoint-address", "", "DNS name, floating IP or load balancer in front of all servers")
	drop := set.StringSlice("drop-endpoint-address", nil, "former endpoint address that clients no longer use; until then, it keeps working")
	p := addDryRun(cmd)
	moves := set.String(home.MovesSetting, "", "on or off: whether roles move to better servers automatically (initially on)")
	flags.AddSettings(set, o.conn.Fields(), "store-endpoint", "store-path-style", "store-ca", "store-encryption", "store-kms-key", "region")
	addWebhookFlags(set)
	addOptionFlags(cmd)
	return onInstallation(cmd, func(ctx context.Context, in *operator.Installation, _ []string) error {
		if !set.Changed("store-encryption") {
			o.conn.Encryption = in.State.Shared.StoreEncryption
		}
		if *moves != "" && *moves != roster.MovesOn && *moves != roster.MovesOff {
			return usage.Errorf(cmd, "--automatic-moves must be on or off, not %q", *moves)
		}
		o.Shared.EndpointAddress = plainAddress(o.Shared.EndpointAddress)
		for i, name := range *drop {
			(*drop)[i] = plainAddress(name)
		}
		if name := o.Shared.EndpointAddress; name != "" && net.ParseIP(name) == nil && !hostName.MatchString(name) || net.ParseIP(name).IsUnspecified() {
			return usage.Errorf(cmd, badAddress, name)
		}
		key, err := readAccessKey(in.State.Shared, *keys)
		if err = cmp.Or(err, o.conn.Check(cmd), o.check()); err != nil {
			return usage.Errorf(cmd, "%w", err)
		}
		parsed := map[string]string{"store-ca": o.Shared.StoreCA, "store-path-style": strconv.FormatBool(o.Shared.StorePathStyle)}
		settings := map[string]string{}
		for _, name := range home.SettingNames {
			if set.Changed(name) {
				settings[name] = cmp.Or(parsed[name], set.Lookup(name).Value.String())
			}
		}
		if err := cmp.Or(readOptions(set, settings), readWebhook(set, settings)); err != nil {
			return usage.Errorf(cmd, "%w", err)
		}
		if len(settings) == 0 && key == nil && len(*drop) == 0 {
			return usage.Errorf(cmd, "give at least one setting")
		}
		outcome, err := in.Set(ctx, operator.Change{Settings: settings, AccessKey: key, DropAddresses: *drop}, p.Preview)
		return p.conclude(err, applied(outcome))
	})
}

func readAccessKey(shared home.Shared, path string) (*home.AccessKey, error) {
	key := shared.NoKey()
	switch path {
	case "":
		return nil, nil
	case "none":
		return &key, nil
	}
	text, err := textfile.Read(path)
	if err == nil {
		key, err = shared.ParseAccessKey(string(text))
	}
	if err != nil {
		return nil, fmt.Errorf("--access-keys: %w", err)
	}
	return &key, nil
}

func newApply() *cobra.Command {
	cmd := &cobra.Command{
		Use: "apply", Short: "Finish a change of the shared settings", Args: usage.NoArgs,
		Long: `Restarts the servers and clusters that still run with earlier settings, one at a time.
"redoubt server ls" asks for it after a change that was deferred, interrupted or missed.`,
		Example: "  redoubt server apply",
	}
	return onInstallation(cmd, func(ctx context.Context, in *operator.Installation, _ []string) error {
		outcome, err := in.Apply(ctx)
		return conclude(cmd, err, applied(outcome))
	})
}

func applied(o operator.Outcome) string {
	if o.EarlierUnfinished {
		return "The running servers use this change. An earlier one still needs restarts: run `redoubt server apply`."
	}
	if len(o.Deferred) > 0 {
		return "The change is stored, but processes use the former values until they restart.\n" + strings.Join(o.Deferred, "\n")
	}
	if len(o.Down) == 0 {
		return "All servers use the current settings."
	}
	return "The running servers use the current settings. These do not answer, and adopt them when they return: " + strings.Join(o.Down, ", ") + "."
}

// conclude prints the result of a command, unless that has failed.
func conclude(cmd *cobra.Command, err error, result string) error {
	if err == nil {
		_, err = fmt.Fprintln(cmd.OutOrStdout(), result)
	}
	return err
}
