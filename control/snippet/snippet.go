// Package snippet renders what an application needs to connect to a cluster: a program for its client library, or the
// definition of a sidecar relay.
//
// A machine that loses power closes no connection, so each program has three defences: a read timeout for commands in
// flight, TCP keepalive for idle connections, and a short connect timeout after which it tries another machine.
// `make reconnects` measures them.
package snippet

import (
	"embed"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"text/template"
)

// The names that Client and Sidecar take.
var (
	Clients  = []string{"redis-py", "ioredis", "go-redis", "lettuce"}
	Sidecars = []string{Systemd, compose, Kubernetes}
)

// Systemd is the sidecar that needs no image.
const Systemd = "systemd"

// Kubernetes is the sidecar that can log in with its pod's token.
const Kubernetes = "kubernetes"

// compose is the sidecar that has an address of its own.
const compose = "compose"

// Cluster says how to reach a cluster.
type Cluster struct {
	Name        string   // a valid cluster name, which needs no quoting
	Addresses   []string // HOST:PORT; a client's must all have the same port
	ClusterMode bool
	CAFile      string // empty without TLS
	Issuer      string // the cluster that the certificates name, if it is another one
	Login       *Login // nil: the application logs in itself
}

// Login is a user that logs in with tokens.
type Login struct{ User, Audience string }

// RelayArgs returns the arguments of a sidecar that finds the CA at caPath.
func (c Cluster) RelayArgs(caPath string) []string {
	args := []string{"relay", "--nodes", strings.Join(c.Addresses, ",")}
	if c.CAFile != "" {
		args = append(args, "--node-ca", caPath)
	}
	if c.ClusterMode {
		args = append(args, "--shard-port", "7000")
	}
	return args
}

// Client returns a program that connects and sends PING. Unless user is empty, it logs in with $REDIS_PASSWORD.
func Client(library string, c Cluster, user string) (string, error) {
	data := struct {
		Cluster
		User, Port string
		Hosts      []string
		Rotate     bool // the library takes one address, so the program must try the others
		Timeout    int  // for a reply, in seconds
	}{Cluster: c, User: user, Rotate: !c.ClusterMode && len(c.Addresses) > 1}
	// A relay holds a command through a failover, and a client that gives up earlier and resends it may run it twice.
	// Nothing holds a cluster client's commands, and it also needs time to find the new primary.
	if data.Timeout = 10; c.ClusterMode {
		data.Timeout = 5
	}
	for _, address := range c.Addresses {
		host, port, err := net.SplitHostPort(address)
		if err != nil {
			return "", err
		}
		data.Hosts, data.Port = append(data.Hosts, host), port
	}
	return render(library, data)
}

// Sidecar returns a systemd unit, a Compose file or a patch for a Kubernetes workload.
func Sidecar(kind string, c Cluster, image string) (string, error) {
	data := struct {
		Cluster
		Image, CASource, CAPath string
		Args                    []string
	}{Cluster: c, Image: image, CASource: c.CAFile, CAPath: "/etc/redoubt-sidecar/" + c.Name + "-ca.pem"}
	data.Args = append(c.RelayArgs(data.CAPath), "--maxclients", "0") // as many as the nodes admit
	if kind == compose {
		data.Args = append(data.Args, "--listen", ":6379")
		if c.ClusterMode { // the container's IP address can change with a restart
			data.Args = append(data.Args, "--shard-host", "redoubt-"+c.Name)
		}
	}
	if c.Login != nil {
		data.Args = append(data.Args, "--login-user", c.Login.User, "--login-token-file", "/run/redoubt-sidecar/token")
	}
	if !filepath.IsAbs(c.CAFile) {
		data.CASource = "./" + c.CAFile
	}
	return render(kind, data)
}

//go:embed templates
var templates embed.FS

func render(name string, data any) (string, error) {
	quote, known := quoters[name]
	if !known {
		return "", fmt.Errorf("there is no snippet for %q", name)
	}
	list := func(separator string, words []string) string {
		quoted := make([]string, len(words))
		for i, word := range words {
			quoted[i] = quote(word)
		}
		return strings.Join(quoted, separator)
	}
	t, err := template.New(name+".tmpl").Funcs(template.FuncMap{"quote": quote, "list": list}).ParseFS(templates, "templates/"+name+".tmpl")
	if err != nil {
		return "", err
	}
	var text strings.Builder
	err = t.Execute(&text, data)
	return text.String(), err
}
