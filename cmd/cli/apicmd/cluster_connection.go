package apicmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/managed"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/sys/atomicfile"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

const connectionHelp = `Prints what an application needs to connect to a cluster: its URL, addresses and users,
and the command for a sidecar relay. The cluster's CA is written to NAME-ca.pem.

With --sidecar, it prints that relay as a systemd unit, a Compose file or a patch for a
Kubernetes Deployment.

With --client, it prints a program that connects without a sidecar. It has TLS, the login,
and the timeouts that detect a dead machine. It reads the password from REDIS_PASSWORD.

Without a name, it prints what Terraform and other API clients need, as shell variables.
The API's CA is written to redoubt-api.pem.

The output has no password or token, and an earlier CA file is replaced.

` + exit.Help

func newClusterConnection() *cobra.Command {
	var wanted snippetOptions
	cmd := &cobra.Command{
		Use: "connection [NAME]", Short: "Print how applications and Terraform connect, and save the CA", Long: connectionHelp,
		Example: "  redoubt cluster connection main\n  redoubt cluster connection main --client redis-py > connect.py\n" +
			"  redoubt cluster connection main --sidecar systemd > redoubt-sidecar-main.service\n  redoubt cluster connection --ca-file api.pem",
		Args: func(cmd *cobra.Command, args []string) error {
			if err := wanted.check(cmd.Flags(), len(args) > 0); err != nil {
				return usage.Errorf(cmd, "%w", err)
			}
			if len(args) == 0 {
				return nil
			}
			return usage.OneArg("name")(cmd, args)
		},
	}
	caFile := cmd.Flags().String("ca-file", "", "file to write the CA to")
	wanted.addFlags(cmd.Flags())
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) (err error) {
		var result interface{ Print(io.Writer) error }
		if len(args) == 0 {
			result, err = connectToAPI(cmd, c, a, cmp.Or(*caFile, "redoubt-api.pem"))
		} else {
			result, err = connectToCluster(cmd, c, args[0], cmp.Or(*caFile, managed.CAFileOf(args[0])), wanted)
		}
		if err != nil {
			return err
		}
		if *a.JSON {
			return output.JSON(cmd.OutOrStdout(), result)
		}
		return result.Print(cmd.OutOrStdout())
	})
	return cmd
}

// saveCA replaces no file that has anything but certificates, so a wrong path cannot destroy a key.
func saveCA(path string, ca []byte) error {
	switch info, err := os.Stat(path); {
	case errors.Is(err, fs.ErrNotExist):
		if _, err := os.Stat(filepath.Dir(path)); err != nil {
			return fmt.Errorf("--ca-file: %w", err)
		}
	case err != nil:
		return err
	case !info.Mode().IsRegular() || info.Size() > 0 && !hasOnlyCertificates(path):
		return fmt.Errorf("%s exists and is not a CA file: choose another --ca-file", path)
	}
	return atomicfile.Write(path, ca, 0o644)
}

func hasOnlyCertificates(path string) bool {
	b, err := textfile.ReadPEM(path)
	n := strings.Count(string(b), "-----BEGIN CERTIFICATE-----")
	return err == nil && n > 0 && n == strings.Count(string(b), "-----BEGIN ")
}

// effectiveUsers corrects an ACL's users by what the cluster has inherited. r may be nil.
func effectiveUsers(listed []string, r *spec.RegionStatus) []string {
	if r == nil {
		return listed
	}
	users := slices.Clone(listed)
	for _, key := range r.Inherited {
		// The default user also exists where it is turned off.
		if name, isUser := strings.CutPrefix(key, "users/"); isUser && name != spec.DefaultUser && !slices.Contains(users, name) {
			users = append(users, name)
		}
	}
	return slices.DeleteFunc(users, func(name string) bool { return slices.Contains(r.RemovedUsers, name) })
}

func connectToCluster(cmd *cobra.Command, c *apiclient.Client, name, caFile string, wanted snippetOptions) (conn managed.Connection, err error) {
	found, err := c.Clusters.Get(cmd.Context(), name)
	if err != nil {
		return conn, err
	}
	status := managed.ReadClusterStatus(found)
	if status.ClusterEndpoint.Address == "" || found.Spec.TLSEnabled && status.CACertificate == "" {
		return conn, fmt.Errorf("cluster %s has no endpoint: its status is %s", name, status.Phase(found.Deleting))
	}
	acl, err := c.ACLs.Get(cmd.Context(), found.Spec.ACLName)
	if err != nil {
		return conn, err
	}
	conn = managed.DescribeConnection(found.Spec, status.ClusterStatus, caFile)
	if conn.Users = readReferenceStatus(acl.Status).EffectiveUsers[name]; conn.Users == nil { // an older control plane reports none
		conn.Users = effectiveUsers(acl.Spec.UserNames, status.Region)
	}
	conn.Cluster.Login, err = wanted.sidecarLogin(cmd.Context(), c, conn)
	if err != nil {
		return conn, err
	}
	conn.Snippet, err = wanted.render(conn, func(name string) bool {
		user, err := c.Users.Get(cmd.Context(), name) // an inherited user is not found
		return err == nil && user.Spec.Authentication == spec.ByToken
	})
	if err != nil {
		return conn, err
	}
	if conn.CAFile != "" {
		bundle := status.CACertificate
		if r := status.Region; r != nil && r.PeerCACertificate != "" {
			bundle, conn.BothRegions = bundle+r.PeerCACertificate, true
		}
		err = saveCA(caFile, []byte(bundle))
	}
	return conn, err
}

// apiConnection is the result of `cluster connection`.
type apiConnection struct {
	URL string `json:"url"`
	// Others are the other servers' addresses, for lack of a shared one.
	Others []string `json:"other_servers,omitempty"`
	CAFile string   `json:"ca_file,omitempty"`
}

func connectToAPI(cmd *cobra.Command, c *apiclient.Client, a *controlapi.Options, caFile string) (conn apiConnection, err error) {
	if _, err := c.OwnToken(cmd.Context()); err != nil { // this verifies the CA
		return conn, err
	}
	var from string
	if conn.URL, from, conn.Others = a.ForOthers(); from == "" {
		return conn, nil
	}
	ca, err := textfile.ReadPEM(from)
	if err != nil {
		return conn, err
	}
	if !hasOnlyCertificates(from) {
		return conn, fmt.Errorf("%s has more than certificates, so it is not copied", from)
	}
	if conn.CAFile, err = filepath.Abs(caFile); err != nil {
		return conn, err
	}
	return conn, saveCA(caFile, ca)
}

func (c apiConnection) Print(w io.Writer) error {
	text := "export REDOUBT_API=" + output.ShellQuote(c.URL) + "\n"
	if c.CAFile != "" {
		text += "export REDOUBT_API_CA=" + output.ShellQuote(c.CAFile) + "\n"
	}
	text += "# Set REDOUBT_TOKEN to a token from: redoubt token create --role operate\n"
	if len(c.Others) > 0 {
		text += "# This URL names one server, because no --endpoint-address is set, or another region may share it. The API also runs on " + strings.Join(c.Others, ", ") + ".\n"
	}
	_, err := io.WriteString(w, text)
	return err
}
