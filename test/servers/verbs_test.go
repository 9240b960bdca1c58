package servers

import (
	"encoding/json"
	"slices"
	"strings"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// says runs a command line, and checks its exit code and its output.
func (m *machine) says(code int, line string, parts ...string) {
	m.t.Helper()
	contains(m.t, m.Run(code, strings.Fields(line)...), parts...)
}

// withToken returns the flags with which a command uses nothing but this machine's API.
func (m *machine) withToken() string {
	return " --api " + m.State().APIURL() + " --api-ca " + m.Dir.Path(home.CA) + " --token-file " + m.Dir.Path(home.Token)
}

// createSnapshot has the control plane create a snapshot of shop.
func (m *machine) createSnapshot(name string) {
	m.t.Helper()
	m.says(0, "snapshot create "+name+" --cluster shop"+m.withToken())
}

// requestSnapshot is createSnapshot without the wait.
func (m *machine) requestSnapshot(name string) {
	m.t.Helper()
	api, err := apiclient.New(apiclient.Config{URL: m.State().APIURL(), TokenSource: apiclient.TokenFile(m.Dir.Path(home.Token)), CA: []byte(m.read(home.CA))})
	must(m.t, err)
	defer api.Close()
	_, err = api.Snapshots.Create(m.t.Context(), spec.Snapshot{Name: name, ClusterName: "shop"})
	must(m.t, err)
}

// importsThroughTheControlPlane needs an empty shop.
func (m *machine) importsThroughTheControlPlane() {
	source := testenv.StartRedis(m.t, "--repl-diskless-sync-delay", "0")
	defer source.Kill()
	start := "import --cluster shop --from redis://" + source.Addr
	m.says(0, start+m.withToken(), "following", "redoubt import --switch --cluster shop")
	m.says(0, "import --cluster shop --status", "following", "redoubt import --switch --cluster shop")
	m.says(0, "import --to shop --cancel", "The import was aborted.")
	m.says(0, "import --cluster shop --status", "canceled")
	m.says(0, start+" --background")
	m.says(0, "import --cluster shop --switch", "point your applications")
	m.says(1, "import --cluster shop --switch", "already switched")
}

// managesSnapshots checks which snapshots belong to the control plane.
func (m *machine) managesSnapshots() {
	m.says(0, "snapshot create listed --cluster shop", "The control plane keeps it")
	m.says(0, "snapshot create --name plain --cluster shop", "Snapshot plain is verified and published (took")
	m.says(0, "snapshot update listed --tags keep=yes", "was updated")
	m.says(0, "snapshot show listed", "keep=yes", "0000.rdb")
	m.says(3, "snapshot show plain", "add --cluster")
	m.says(0, "snapshot ls", "listed", "available")
	m.says(0, "snapshot ls --cluster shop", "UP TO ENTRY", "listed", "plain")

	m.says(1, "snapshot rm listed --cluster shop", "belongs to the control plane")
	m.says(1, "snapshot delete listed --cluster shop --force", "belongs to the control plane")
	m.says(3, "snapshot delete listed --cluster other")
	m.says(3, "snapshot delete listed --cluster other"+m.withToken(), "cluster shop has one")
	for _, name := range []string{"listed", "plain"} {
		m.says(0, "snapshot delete --cluster shop "+name, "Snapshot "+name+" was deleted.")
		m.says(3, "snapshot show --cluster shop "+name)
	}
	m.says(3, "snapshot show listed"+m.withToken())
}

// saveReplica saves the memory of shop's replica with no flag but its name, although it has TLS and a password.
func saveReplica(all []*machine, shop spec.ClusterStatus) {
	nodes := shop.Shards[0].Nodes
	replica := nodes[slices.IndexFunc(nodes, func(n spec.NodeStatus) bool { return n.Role == "replica" })]
	for _, m := range all {
		if m.Name != replica.Host {
			m.says(2, "snapshot create --from-node "+replica.Name, "Run the command on the node's machine")
			continue
		}
		m.says(0, "snapshot create memory --from-node "+replica.Name, "continuing without etcd", "encrypted, as the file is")
		var saved snapshot.Manifest
		must(m.t, json.Unmarshal([]byte(m.Run(0, "snapshot", "show", "memory", "--cluster", "shop", "--json")), &saved))
		if !saved.FromNode || saved.Shards[0].Keys != 1 {
			m.t.Errorf("the manifest: %+v", saved)
		}
	}
}
