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

	"github.com/redoubtdb/redoubt/cmd/internal/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/output"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/base/atomicfile"
	"github.com/redoubtdb/redoubt/internal/base/textfile"
	"github.com/redoubtdb/redoubt/internal/control/snippet"
	"github.com/redoubtdb/redoubt/node/endpoint"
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
		var result interface{ print(io.Writer) error }
		if len(args) == 0 {
			result, err = connectToAPI(cmd, c, a, cmp.Or(*caFile, "redoubt-api.pem"))
		} else {
			result, err = connectToCluster(cmd, c, args[0], cmp.Or(*caFile, caFileOf(args[0])), wanted)
		}
		if err != nil {
			return err
		}
		if *a.JSON {
			return output.JSON(cmd.OutOrStdout(), result)
		}
		return result.print(cmd.OutOrStdout())
	})
	return cmd
}

func caFileOf(cluster string) string { return cluster + "-ca.pem" }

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

// clusterConnection is the result of `cluster connection NAME`.
type clusterConnection struct {
	URL       string   `json:"url"`
	ReaderURL string   `json:"reader_url,omitempty"`
	Addresses []string `json:"addresses"`
	// OneHost is set if the URL names one host, for lack of a shared address.
	OneHost bool     `json:"one_host"`
	Users   []string `json:"users"`
	CAFile  string   `json:"ca_file,omitempty"`
	Sidecar string   `json:"sidecar,omitempty"`
	// BothRegions is set if CAFile also has the CA of the pair's other region.
	BothRegions bool `json:"both_regions,omitempty"`
	// OneNode is set if the URL is the present primary's own address, for lack of an endpoint.
	OneNode bool `json:"one_node,omitempty"`
	// Snippet is what --client or --sidecar asks for.
	Snippet string `json:"snippet,omitempty"`

	cluster snippet.Cluster
}

func describeConnection(c spec.Cluster, status spec.ClusterStatus, caFile string) clusterConnection {
	conn, scheme := clusterConnection{OneHost: len(status.EndpointHosts) > 0}, "redis://"
	if c.TLSEnabled {
		conn.CAFile, scheme = caFile, "rediss://"
	}
	conn.URL, conn.Addresses = scheme+hostPort(status.ClusterEndpoint), []string{hostPort(status.ClusterEndpoint)}
	if readers := hostPort(status.ReaderEndpoint); readers != "" {
		conn.ReaderURL = scheme + readers
	}
	for _, host := range status.EndpointHosts {
		if host != status.ClusterEndpoint.Address {
			conn.Addresses = append(conn.Addresses, hostPort(spec.Endpoint{Address: host, Port: status.ClusterEndpoint.Port}))
		}
	}
	if others := otherNodes(status); c.ClusterMode != spec.ModeEnabled && status.PrimaryPort == 0 && len(others) > 0 {
		conn.OneNode, conn.Addresses = true, append(conn.Addresses, others...)
	}
	conn.cluster = snippet.Cluster{Name: c.Name, Addresses: conn.Addresses, ClusterMode: c.ClusterMode == spec.ModeEnabled, CAFile: conn.CAFile}
	if c.Drill {
		conn.cluster.Issuer = c.RestoreFrom
	}
	conn.Sidecar = "redoubt"
	for _, arg := range conn.cluster.RelayArgs(caFile) {
		conn.Sidecar += " " + output.ShellQuote(arg)
	}
	return conn
}

// otherNodes returns the addresses of the other nodes, if the cluster's endpoint is that of a node.
func otherNodes(status spec.ClusterStatus) []string {
	var all []string
	for _, shard := range status.Shards {
		for _, n := range shard.Nodes {
			if address := hostPort(n.Endpoint); address != "" {
				all = append(all, address)
			}
		}
	}
	if i := slices.Index(all, hostPort(status.ClusterEndpoint)); i >= 0 {
		return slices.Delete(all, i, i+1)
	}
	return nil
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

func connectToCluster(cmd *cobra.Command, c *apiclient.Client, name, caFile string, wanted snippetOptions) (conn clusterConnection, err error) {
	found, err := c.Clusters.Get(cmd.Context(), name)
	if err != nil {
		return conn, err
	}
	status := readClusterStatus(found)
	if status.ClusterEndpoint.Address == "" || found.Spec.TLSEnabled && status.CACertificate == "" {
		return conn, fmt.Errorf("cluster %s has no endpoint: its status is %s", name, status.phase(found.Deleting))
	}
	acl, err := c.ACLs.Get(cmd.Context(), found.Spec.ACLName)
	if err != nil {
		return conn, err
	}
	conn = describeConnection(found.Spec, status.ClusterStatus, caFile)
	if conn.Users = readReferenceStatus(acl.Status).EffectiveUsers[name]; conn.Users == nil { // an older control plane reports none
		conn.Users = effectiveUsers(acl.Spec.UserNames, status.Region)
	}
	if conn.Snippet, err = wanted.render(conn); err != nil {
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

func (c clusterConnection) print(w io.Writer) error {
	if c.Snippet != "" {
		_, err := io.WriteString(w, c.Snippet)
		return err
	}
	if c.BothRegions {
		c.CAFile += " (fits both regions)"
	}
	err := output.Details(w, [][2]string{{"url", c.URL}, {"readers", c.ReaderURL}, {"users", strings.Join(c.Users, ", ")}, {"ca file", c.CAFile}})
	if err == nil {
		_, err = io.WriteString(w, c.advice()+snippetHint)
	}
	return err
}

// advice says how clients survive the loss of a machine.
func (c clusterConnection) advice() (text string) {
	if c.OneHost {
		text = "\nThis URL names one server and fails with it, because no --endpoint-address is set.\n" +
			"Every server accepts its clients: " + strings.Join(c.Addresses, ", ") + "\n"
	}
	if c.OneNode {
		text = "\nThis URL names the present primary, and does not follow a failover. For a stable endpoint,\n" +
			"the --ports ranges of all machines need free ports in common.\n"
	}
	if c.OneHost && c.cluster.ClusterMode {
		text += "Give your cluster client all of these addresses.\n"
	}
	return text + "\nTo stay connected when a machine fails, run a sidecar next to your application:\n\n  " + c.Sidecar +
		"\n\nThe application then connects to " + endpoint.DefaultSidecarListen + " with the same login, without TLS.\n"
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

func (c apiConnection) print(w io.Writer) error {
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
