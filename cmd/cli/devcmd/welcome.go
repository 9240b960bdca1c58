package devcmd

import (
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/cmd/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/node"
)

// printWelcome prints the endpoints and commands to copy. It refers to secrets by file name, to keep them out of the
// scrollback.
func printWelcome(w io.Writer, d *dev.Dev, c dev.Config, took time.Duration) {
	e := d.Endpoints()
	fmt.Fprintf(w, "Redoubt %s is ready after %s. Data is in %s\n\n", e.Version, output.Duration(took), c.Dir)
	if primary := d.StandbyOf(); primary != "" {
		fmt.Fprintf(w, `This is the standby region of %[1]s. It serves reads and refuses writes.
Writes arrive here after that region's --segment-age.
  %[2]s standby status%[3]s
  %[2]s switchover%[3]s    # exchange the roles
  %[2]s promote%[3]s --allow-data-loss    # if the other region is lost

`, primary, output.ProgramName(), flags.DirArg(c.Dir))
	}
	clustered := e.ClusterEndpoint != ""
	if clustered {
		fmt.Fprintln(w, clusterAdvice(e, c))
	} else {
		fmt.Fprintln(w, connectAdvice(e.Primary, e.PasswordFile))
	}
	var rows [][]string
	for _, n := range e.Nodes {
		role := d.Role(n.ID)
		if clustered {
			rows = append(rows, []string{"  " + role.String(), n.ID, describe.Address(n.Address, n.TLSAddress), "shard " + strconv.Itoa(n.Shard)})
			continue
		}
		rows = append(rows, []string{"  " + role.String(), n.ID, n.Address, cliCommand(n.Address, "", e.PasswordFile, role)})
		if n.ClusterAddress != "" {
			rows = append(rows, []string{"", "cluster", n.ClusterAddress, clusterCLI(n.ClusterAddress, "", e.PasswordFile)})
		}
		if n.TLSAddress != "" {
			how := "with the certificates of --config"
			if e.TLSCA != "" {
				how = cliCommand(n.TLSAddress, e.TLSCA, e.PasswordFile, role)
			}
			rows = append(rows, []string{"", "over TLS", n.TLSAddress, how})
		}
	}
	for _, shared := range [][2]string{{"  primary port", e.Primary}, {"  reader port", e.Reader}} {
		if shared[1] != "" {
			rows = append(rows, []string{shared[0], "", shared[1], cliCommand(shared[1], "", e.PasswordFile, node.RolePrimary)})
		}
	}
	for _, n := range e.Nodes {
		if n.Sentinel != "" {
			rows = append(rows, []string{"  sentinel", n.ID, n.Sentinel, cliCommand(n.Sentinel, "", "", node.RolePrimary) + " sentinel get-master-addr-by-name " + e.Cluster})
		}
	}
	rows = append(rows, []string{"  etcd", "", "private socket", e.Etcd[0]})
	rows = append(rows, []string{"  s3", "", strings.TrimPrefix(e.S3.Endpoint, "http://"), e.S3.URL()})
	if e.API != nil {
		rows = append(rows, []string{"  api", "", strings.TrimPrefix(e.API.URL, "https://"), output.ProgramName() + " cluster ls" + flags.DirArg(c.Dir)})
		rows = append(rows, []string{"  console", "", "in a browser", e.API.URL + "/console/    (its token is in " + e.API.TokenFile + ")"})
	}
	if e.Metrics != "" {
		rows = append(rows, []string{"  metrics", "", strings.TrimSuffix(strings.TrimPrefix(e.Metrics, "http://"), "/metrics"), "curl " + e.Metrics})
	}
	_ = output.Table(w, rows) // stdout is gone: nobody reads the rest either
	fmt.Fprintf(w, `
List what is in object storage:
  AWS_SHARED_CREDENTIALS_FILE=%s AWS_REGION=%s \
    aws --profile default --endpoint-url %s s3 ls --recursive %s/

In another terminal:
`, output.ShellQuote(e.S3.CredentialsFile), e.S3.Region, e.S3.Endpoint, e.S3.URL())
	if clustered {
		printClusterCommands(w, e, c.Dir, d.StandbyOf() != "")
	} else {
		fmt.Fprintf(w, "  %[1]s status%[2]s\n  %[1]s snapshot create first%[2]s\n  %[1]s failover%[2]s\n", output.ProgramName(), flags.DirArg(c.Dir))
	}
	if e.API != nil {
		printAPI(w, e.API, flags.DirArg(c.Dir))
	}
	if len(e.EncryptionKey) > 0 && !e.EncryptSnapshots {
		fmt.Fprint(w, "\nThe log is encrypted, but snapshots are not, because of --encrypt-snapshots=false.\n")
	} else if d.StandbyOf() == "" { // a standby has what the primary region keeps
		fmt.Fprint(w, clearTextAdvice(d.ClearText(), c.Dir))
	}
	fmt.Fprint(w, clearClustersAdvice(d.ClearText(), c.Dir))
	fmt.Fprint(w, "\nCtrl-C stops it; nothing that was acknowledged is lost, not even by kill -9.\n")
	if ip := net.ParseIP(c.Bind); e.PasswordFile == "" && c.Settings.Directives == nil && ip != nil && !ip.IsLoopback() {
		fmt.Fprintf(w, "\nWarning: on %s only local clients are accepted while there is no password; set --requirepass.\n", c.Bind)
	}
}

// clearTextAdvice says what a master key does not protect, and how to delete it. It is empty if there is nothing.
func clearTextAdvice(found dev.ClearText, dir string) string {
	what := "the log"
	if n := len(found.Snapshots); n > 0 {
		what = fmt.Sprintf("%s (%s) and any log", output.Plural(n, "snapshot", "snapshots"), strings.Join(found.Snapshots, ", "))
	} else if !found.Log {
		return ""
	}
	return fmt.Sprintf(`
Warning: %[1]s from before the key can still be read without it.
These commands keep the current data, and delete ALL older snapshots and restore points:
  %[2]s snapshot create%[3]s
  %[2]s snapshot gc%[3]s --keep-snapshots 1 --log-retention 0 --delete-named
Older writes can remain in etcd/ and in the next segment. A copy made with --from-dir has no clear text.
`, what, output.ProgramName(), flags.DirArg(dir))
}

// clearClustersAdvice names the managed clusters without a key, with the command that encrypts each. It is empty if
// there are none.
func clearClustersAdvice(found dev.ClearText, dir string) string {
	if len(found.Clusters) == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString("\nWarning: these clusters were created without a key, and --encryption-key does not encrypt them. To do so, run:\n")
	for _, c := range found.Clusters {
		// --encrypt-snapshots is not implied under version 1 of the defaults.
		fmt.Fprintf(&b, "  %s cluster update%s %s --kms-key-arn %s --encrypt-snapshots --wait\n",
			output.ProgramName(), flags.DirArg(dir), c, output.ShellQuote(found.KeyARN))
	}
	return b.String()
}

// connectAdvice tells applications where to connect. primary is the address of the primary port, or "" if there is none.
func connectAdvice(primary, passwordFile string) string {
	if primary == "" {
		return "Connect to the primary below. After a failover its port answers writes with READONLY;\n" +
			"start with --primary-port for a port that follows the primary.\n"
	}
	return fmt.Sprintf("Connect applications to %s, which follows the primary through failovers:\n  %s\n",
		primary, cliCommand(primary, "", passwordFile, node.RolePrimary))
}

// printAPI explains how to create another cluster.
func printAPI(w io.Writer, a *dev.API, dir string) {
	fmt.Fprintf(w, `
Make another cluster:
  %s cluster create%s shop --node-memory 256MiB --acl-name open-access --tls-enabled=false --wait

Or by Terraform, with this to paste:
provider "redoubt" {
  endpoint = %s
  ca_file  = %s
  token    = trimspace(file(%s))
}

or, where no provider block says so, with these in the environment:
  export REDOUBT_API=%s REDOUBT_API_CA=%s
  export REDOUBT_TOKEN=$(cat %s)
`, output.ProgramName(), dir, hclString(a.URL), hclString(a.CAFile), hclString(a.TokenFile),
		output.ShellQuote(a.URL), output.ShellQuote(a.CAFile), output.ShellQuote(a.TokenFile))
}

// hclString is a string as Terraform reads it.
func hclString(s string) string {
	return strings.NewReplacer("${", "$${", "%{", "%%{").Replace(strconv.Quote(s))
}

// cliCommand is a redis-cli command for a node, over TLS if ca names a file.
func cliCommand(addr, ca, passwordFile string, role node.Role) string {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return ""
	}
	cmd := "redis-cli -p " + port
	if host != "127.0.0.1" {
		cmd = "redis-cli -h " + host + " -p " + port
	}
	if ca != "" {
		cmd += " --tls --cacert " + output.ShellQuote(ca)
	}
	if passwordFile != "" { // not as an argument, which everybody on the machine can see
		cmd = `REDISCLI_AUTH="$(cat ` + output.ShellQuote(passwordFile) + `)" ` + cmd
	}
	if role != node.RolePrimary {
		cmd += "    (reads, after READONLY)"
	}
	return cmd
}
