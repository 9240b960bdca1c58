package snapshotcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/s3segments/storeurl"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

func newSnapshotDecrypt() *cobra.Command {
	cmd := &cobra.Command{
		Use: "decrypt FILE", Short: "Decrypt an encrypted snapshot into an RDB file",
		Long: `Decrypts an encrypted snapshot file, and writes a plain RDB file. The command needs
the master key that the shard used at the time, but no access to the cluster.
"redoubt snapshot import" reads encrypted files directly.

FILE may be - for standard input. On a machine of "redoubt server", the key defaults to
the installation's. With --out -, check the exit code: damage ends the output early.

` + exit.Help,
		Example: `  aws s3 cp s3://shop-redoubt/prod/shop/snapshots/first/0000.rdb - | redoubt snapshot decrypt -
  redoubt snapshot decrypt first.enc --out dump.rdb --encryption-key file:/etc/redoubt/key`,
		Args: usage.OneArg("file"),
	}
	var o connect.Encryption
	flags.AddSettings(cmd.Flags(), o.Fields(), "encryption-key")
	out := cmd.Flags().String("out", "dump.rdb", "output file, which must not exist yet, or - for standard output")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if strings.HasPrefix(args[0], "s3://") {
			return usage.Errorf(cmd, "FILE must be local: run `aws s3 cp %s - | redoubt snapshot decrypt -`", output.ShellQuote(args[0]))
		}
		if storeurl.ServiceOf(args[0]) != "" {
			return usage.Errorf(cmd, "FILE must be local: download the object first")
		}
		master, err := openDecryptionKeys(cmd, &o)
		if err != nil {
			return err
		}
		p := output.NewProgress(cmd.ErrOrStderr(), "decrypting")
		defer p.Done()
		err = decryptFile(cmd, keyring.New(master, nil, ""), args[0], *out, p)
		if err == nil {
			return nil
		}
		if !cmd.Flags().Changed("encryption-key") {
			err = explainInstallationKey(err)
		}
		return fmt.Errorf("decrypt %s: %w", args[0], err)
	}
	return cmd
}

// openDecryptionKeys loads the keys of the flag, or else those of this machine's server. It returns nil without either.
func openDecryptionKeys(cmd *cobra.Command, o *connect.Encryption) (*masterkey.Keys, error) {
	if cmd.Flags().Changed("encryption-key") {
		return o.Open(cmd)
	}
	if _, err := connect.UseServer(cmd, &flags.Sources{From: map[string]flags.Source{}}); err != nil {
		return nil, err
	}
	keys, err := masterkey.OpenWithFormer(o.Specs)
	if err != nil {
		return nil, fmt.Errorf("cannot read the master key of this machine's installation: %w. To use a copy of it, add --encryption-key file:PATH", err)
	}
	return keys, nil
}

// explainInstallationKey rewords an error that would blame a flag for the keys of this machine's server.
func explainInstallationKey(err error) error {
	missing, ok := errors.AsType[*masterkey.MissingError](err)
	if !ok || len(missing.Given) == 0 || missing.Unread != "" {
		return err
	}
	return fmt.Errorf("%w: the file needs the master key %q, but this machine's installation has %s. "+
		"Specify the required key with --encryption-key file:PATH or awskms:ARN", masterkey.ErrMissing, missing.Key, strings.Join(missing.Given, ", "))
}

// decryptFile leaves a whole file or none.
func decryptFile(cmd *cobra.Command, keys *keyring.Keys, from, to string, p *output.Progress) (err error) {
	ctx, in := cmd.Context(), cmd.InOrStdin()
	if from != "-" {
		f, err := os.Open(from)
		if err != nil {
			return err
		}
		defer f.Close() // only read from
		in = f
	}
	content, err := keys.OpenFile(ctx, in)
	if err != nil {
		return err
	}
	if to == "-" {
		return copyDecrypted(ctx, printable.Raw(cmd.OutOrStdout()), content, p)
	}
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() {
		if err = errors.Join(err, out.Close()); err != nil {
			err = errors.Join(err, os.Remove(to))
		}
	}()
	if err := copyDecrypted(ctx, out, content, p); err != nil {
		return err
	}
	return out.Sync()
}

func copyDecrypted(ctx context.Context, out io.Writer, content io.Reader, p *output.Progress) error {
	const step = 64 << 20
	for done := int64(0); ctx.Err() == nil; done += step {
		p.Set("decrypting, %s done", output.Size(done))
		if _, err := io.CopyN(out, content, step); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}
