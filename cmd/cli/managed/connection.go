package managed

import (
	"io"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/control/snippet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/relay/endpoint"
)

// Connection is the result of `cluster connection NAME`.
type Connection struct {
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

	Cluster snippet.Cluster `json:"-"`
}

// DescribeConnection returns how clients reach a cluster. It leaves Users and Snippet empty.
func DescribeConnection(c spec.Cluster, status spec.ClusterStatus, caFile string) Connection {
	conn, scheme := Connection{OneHost: len(status.EndpointHosts) > 0}, "redis://"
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
	conn.Cluster = snippet.Cluster{Name: c.Name, Addresses: conn.Addresses, ClusterMode: c.ClusterMode == spec.ModeEnabled, CAFile: conn.CAFile}
	if c.Drill {
		conn.Cluster.Issuer = c.RestoreFrom
	}
	conn.Sidecar = "redoubt"
	for _, arg := range conn.Cluster.RelayArgs(caFile) {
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

// Print writes the snippet if there is one, and otherwise the details with advice.
func (c Connection) Print(w io.Writer) error {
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
func (c Connection) advice() (text string) {
	if c.OneHost {
		text = "\nThis URL names one server and fails with it, because no --endpoint-address is set.\n" +
			"Every server accepts its clients: " + strings.Join(c.Addresses, ", ") + "\n"
	}
	if c.OneNode {
		text = "\nThis URL names the present primary, and does not follow a failover. For a stable endpoint,\n" +
			"the --ports ranges of all machines need free ports in common.\n"
	}
	if c.OneHost && c.Cluster.ClusterMode {
		text += "Give your cluster client all of these addresses.\n"
	}
	return text + "\nTo stay connected when a machine fails, run a sidecar next to your application:\n\n  " + c.Sidecar +
		"\n\nThe application then connects to " + endpoint.DefaultSidecarListen + " with the same login, without TLS.\n"
}

// CAFileOf returns the default name of the file with a cluster's CA.
func CAFileOf(cluster string) string { return cluster + "-ca.pem" }

const snippetHint = "For its unit or container, add --sidecar. For code that connects without it, add --client.\n"
