package servercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/internal/sys/atomicfile"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/operator"
)

func newRotate() *cobra.Command {
	cmd := usage.Group("rotate", "Rotate the installation's CAs, tokens or master key", `Replaces secrets that every server holds. After the loss of a server, first replace the
bucket's access keys with "redoubt server set", then the CAs, the tokens and the master
key. If a command is interrupted, repeat it. A finished rotation cannot be undone.

`+exit.Help)
	cmd.AddCommand(newRotateCA(), newRotateTokens(), newRotateMasterKey())
	return cmd
}

func newRotateCA() *cobra.Command {
	cmd := &cobra.Command{
		Use: "ca", Short: "Rotate the CAs of etcd, the API and the servers", Args: usage.NoArgs,
		Long: `Creates new CAs, which all servers then trust alongside the present ones. Give ca.pem to
the API's clients, and run the command with --confirm. That replaces all certificates,
revokes the join tokens, and ends the trust in the former CAs. It cannot be undone.

Each step needs all servers, and restarts them one at a time. Database clients use their
cluster's own CA, which "redoubt cluster rotate-ca" rotates.`,
		Example: "  redoubt server rotate ca\n  redoubt server rotate ca --confirm",
	}
	confirm := cmd.Flags().Bool("confirm", false, "use the new CAs, because the API's clients have the new ca.pem")
	return onInstallation(cmd, func(ctx context.Context, in *operator.Installation, _ []string) error {
		if !*confirm {
			return conclude(cmd, in.TrustNewCAs(ctx), "All servers trust the new CAs. Give this file to Terraform and other clients of the API:\n\n  "+
				in.Dir.Path(home.CA)+"\n\nThen run: redoubt server rotate ca --confirm\nThat cannot be undone, and locks out clients without this file.")
		}
		begun, err := in.UseNewCAs(ctx)
		if !begun {
			return conclude(cmd, err, "No rotation of the CAs is in progress. `redoubt server rotate ca` begins one.")
		}
		return conclude(cmd, err, "The CAs are rotated. Give "+in.Dir.Path(home.CA)+" to the API's clients again, so that they stop trusting the former CA.")
	})
}

func newRotateTokens() *cobra.Command {
	cmd := &cobra.Command{
		Use: "tokens", Short: "Replace the servers' API tokens, and revoke the join tokens", Args: usage.NoArgs,
		Long: `Revokes all join tokens, and the API tokens that "redoubt server env" prints. Each server
creates a new one within seconds. A server can create further API tokens, so use --all
if one was compromised. A revocation cannot be undone.`,
		Example: "  redoubt server rotate tokens",
	}
	all := cmd.Flags().Bool("all", false, "also revoke every other API token")
	return onInstallation(cmd, func(ctx context.Context, in *operator.Installation, _ []string) error {
		kept, err := in.RotateTokens(ctx, *all)
		return conclude(cmd, err, fmt.Sprintf("The join tokens and the servers' API tokens are revoked. Other API tokens in `redoubt token ls`: %d.", kept))
	})
}

func newRotateMasterKey() *cobra.Command {
	cmd := &cobra.Command{
		Use: "master-key", Short: "Rotate the master key and the clusters' data keys", Args: usage.NoArgs,
		Long: `With --out, gives all servers a new master key, and writes it to a file. The file also
holds the former keys, so it alone opens every backup. Save it off these servers. In the
other region of a pair, give the same file to --from.

Nothing uses the key until you give your saved copy to --confirm. That restarts the
servers and then the clusters, one at a time, and every shard gets a new data key.
For a cluster without replicas, the command waits five minutes for that.
Stored objects are not rewritten, so a former key still opens what was written with it.
--confirm cannot be undone: a former key never becomes the master key again.`,
		Example: "  redoubt server rotate master-key --out new.key\n  redoubt server rotate master-key --confirm new.key",
	}
	set := cmd.Flags()
	out := set.String("out", "", "file to write the new key to; an existing one is read instead")
	from := set.String("from", "", "file with the new key, instead of a random one")
	confirm := set.String("confirm", "", "your saved copy of the new key, which is then used")
	alone := set.Bool("skip-other-regions", false, "with --confirm: do not check that the other region of each pair has the key")
	return onInstallation(cmd, func(ctx context.Context, in *operator.Installation, _ []string) error {
		path := cmp.Or(*out, *from, *confirm)
		if path == "" || path != *out+*from+*confirm || *alone && *confirm == "" {
			return usage.Errorf(cmd, "give one of --out, --from and --confirm; --skip-other-regions goes with --confirm")
		}
		path = strings.TrimPrefix(path, "file:")
		file, err := masterkey.ReadFile(path)
		if err != nil && (*out == "" || !errors.Is(err, fs.ErrNotExist)) {
			return usage.Errorf(cmd, "%w", err)
		}
		if *confirm == "" {
			return stageKey(cmd, in, path, file)
		}
		regions, err := in.UseMasterKey(ctx, file, *alone)
		result := "The master key is now " + file.Keys().ID() + ". Its file alone opens all backups."
		if len(regions) > 0 {
			result += "\nBefore the next switchover, it must also be confirmed in the other region: " + strings.Join(regions, ", ") + "."
		}
		return conclude(cmd, err, result)
	})
}

// stageKey creates the file at path if given is empty.
func stageKey(cmd *cobra.Command, in *operator.Installation, path string, given masterkey.File) error {
	next := "Save " + path + " off these servers. The next step cannot be undone. Run it with the saved copy:\n\n  redoubt server rotate master-key --confirm " + output.ShellQuote(path)
	id, err := in.StageMasterKey(cmd.Context(), given, func(complete masterkey.File) error {
		if given.Keys() == nil {
			return atomicfile.Write(path, complete.Encode(), 0o600)
		}
		if !given.Covers(complete) {
			next = path + " lacks this installation's former keys. Write the file to save with:\n\n  redoubt server rotate master-key --out FILE"
		}
		return nil
	})
	return conclude(cmd, err, "All servers have the new master key "+id+", and do not use it yet.\n"+next)
}
