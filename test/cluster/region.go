package cluster

import (
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/test/buckets"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Remote returns the target as another region reaches it, and the proxy on that link to its plain HTTP bucket.
func (g Target) Remote(t testenv.TB) (Target, *testenv.Proxy) {
	t.Helper()
	link := testenv.NewProxy(t, strings.TrimPrefix(g.Access.Endpoint, "http://"))
	g.Access.Endpoint = "http://" + link.Addr()
	return g, link
}

// PeerCommand is Command with another region's bucket in the flags that begin with word: "to", "from" or "peer".
func (g Target) PeerCommand(word string, peer Target, args ...string) testenv.Command {
	env, flag := "REDOUBT_"+strings.ToUpper(word), "--"+word
	g.Env = slices.Concat(g.Env, []string{env + "_ACCESS_KEY_ID=" + peer.Access.AccessKey, env + "_SECRET_ACCESS_KEY=" + peer.Access.SecretKey})
	return g.Command(slices.Concat(args, []string{
		flag, peer.StoreURL, flag + "-endpoint", peer.Access.Endpoint, flag + "-path-style", flag + "-region", peer.Access.Region,
	})...)
}

// StartMirror starts copying the cluster to another region's bucket.
func (g Target) StartMirror(t testenv.TB, to Target) *testenv.Process {
	t.Helper()
	return testenv.Start(t, g.PeerCommand("to", to, "mirror"))
}

// CreateStandby makes the cluster the standby of a region that mirrors to it. Start its nodes afterwards.
func (g Target) CreateStandby(t testenv.TB, primary Target) {
	t.Helper()
	Expect(t, 0, g.PeerCommand("from", primary, "standby", "create"))
}

// MirrorArgs are the flags with which a Machine knows another installation's bucket as the mirror store "other".
// Its nodes seal every second.
// Each of nodeSettings is name=value.
func MirrorArgs(t testenv.TB, other *stores.S3, nodeSettings ...string) []string {
	t.Helper()
	return MirrorArgsOn(t, buckets.OnS3(other), nodeSettings...)
}

// MirrorArgsOn is MirrorArgs for any kind of object store.
func MirrorArgsOn(t testenv.TB, other *buckets.Bucket, nodeSettings ...string) []string {
	t.Helper()
	store := "other=" + other.MirrorStore(machinePrefix)
	settings := map[string]string{"segment-age": "1s"}
	for _, s := range nodeSettings {
		name, value, _ := strings.Cut(s, "=")
		settings[name] = value
	}
	nodes := writeConfig(t, settings)
	return []string{
		"--control-config", writeConfig(t, map[string]string{"mirror-store": store}),
		"--agent-config", writeConfig(t, map[string]string{"node-config": nodes}),
	}
}
