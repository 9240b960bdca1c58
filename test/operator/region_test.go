package operator

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/s3segments/storeurl"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/buckets"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
)

// region is one installation with its bucket.
type region struct {
	name      string
	bucket    *buckets.Bucket
	files     func() fs.FS // its objects
	s3        *stores.S3   // nil if it is on Google or Azure
	s3Address string
	flags     []string     // of each server
	machines  []*machine   // oldest first
	app       *application // nil while the region has no shop, and with an earlier release
}

type machine struct {
	*cluster.Machine
	region    *region
	firstDisk string // an image from when it was first ready
	off       bool
	isolated  bool
	leaving   bool // it erases itself some time after its removal
}

func (w *world) newRegion(name string, store storeurl.Service) *region {
	r := &region{name: name}
	r.bucket, r.s3Address = w.network.StartBucket(store)
	r.s3, r.files = r.bucket.S3, func() fs.FS { return w.files(r) }
	return r
}

// storeFlags name a prefix in the region's bucket. word is "to", "from" or "peer".
func (r *region) storeFlags(word, prefix string) string {
	c := r.bucket.Config(prefix)
	access := "region " + c.Region
	if c.KeyFile != "" {
		access = "key-file " + c.KeyFile
	}
	return fmt.Sprintf("--%s %s --%[1]s-endpoint %[3]s --%[1]s-path-style --%[1]s-%[4]s", word, c.URL, c.Endpoint, access)
}

// others returns the region's other machines.
func (m *machine) others() []*machine {
	return slices.DeleteFunc(slices.Clone(m.region.machines), func(o *machine) bool { return o == m })
}

// reachable returns a machine without a fault, if there is one.
func (r *region) reachable() *machine {
	return r.machines[max(0, slices.IndexFunc(r.machines, func(m *machine) bool { return !m.off && !m.isolated && !m.leaving }))]
}

func (w *world) anyMachine() *machine { return pick(w.rand, w.east.machines) }

func (w *world) allMachines() []*machine { return slices.Concat(w.east.machines, w.west.machines) }

// newMachine returns a machine that is not part of the region yet.
func (w *world) newMachine(r *region) *machine {
	m := &machine{Machine: w.network.NewMachine(w.newName(r.name), w.program), region: r}
	m.AddEnv(w.cloudEnv(r)...)
	w.Cleanup(func() {
		if w.Program.Failed() {
			m.Host.SaveDisk(filepath.Join(w.dir, m.Name+".tar")) // it has the logs of the nodes
		}
	})
	return m
}

func (w *world) found(r *region, flags ...string) *machine {
	m := w.newMachine(r)
	w.add(m, m.InitArgsOn(r.bucket, flags...))
	return m
}

func (w *world) join(r *region) {
	out := w.do(r.reachable(), "server token")
	w.add(w.newMachine(r), strings.Fields(w.find(`(--join \S+ --token \S+)`, out)))
}

func (w *world) add(m *machine, flags []string) {
	w.start(m, flags...)
	m.AwaitReady()
	m.firstDisk = w.saveDisk(m)
	m.region.machines = append(m.region.machines, m)
	m.region.aimApplication()
}

func (w *world) start(m *machine, flags ...string) {
	m.Start(slices.Concat(flags, m.region.flags)...)
	m.off, w.ran["server"] = false, true
	w.journal.Printf("%s starts at %s, and logs to %s", m.Name, m.Host.Address, m.LogPath())
	m.region.aimApplication()
}

// powerOff stops machines at the same moment.
func (w *world) powerOff(machines ...*machine) {
	for _, m := range machines {
		m.Host.Freeze()
	}
	for _, m := range machines {
		m.PowerOff()
		m.off = true
		w.journal.Printf("%s is off", m.Name)
		m.region.aimApplication()
	}
}

// destroy loses machines for good.
func (w *world) destroy(machines ...*machine) {
	w.powerOff(machines...)
	for _, m := range machines {
		m.Host.SaveDisk(filepath.Join(w.dir, m.Name+"-destroyed.tar"))
		m.Host.WipeDisk()
		m.region.machines = m.others()
		m.region.aimApplication()
	}
}

func (w *world) saveDisk(m *machine) string {
	image := w.file("")
	m.Host.SaveDisk(image)
	return image
}

// isolate cuts a machine off from the others. It still reaches the buckets, and clients reach it.
func (w *world) isolate(m *machine) {
	for _, other := range m.others() {
		w.network.Cut(m.Host.Address, other.Host.Address)
	}
	m.isolated = true
	w.journal.Printf("%s is cut off", m.Name)
	m.region.aimApplication()
}

// separateRegions cuts each region off from the other's bucket.
func (w *world) separateRegions() {
	for r, other := range map[*region]*region{w.east: w.west, w.west: w.east} {
		for _, m := range r.machines {
			w.network.Cut(m.Host.Address, other.s3Address)
		}
	}
	w.journal.Print("the regions are separated")
}

func (w *world) heal() {
	w.network.Heal()
	for _, m := range w.allMachines() {
		m.isolated = false
	}
}

// withAPI calls use with a client of the region's control plane.
func (r *region) withAPI(use func(*apiclient.Client) error) error {
	return r.reachable().withAPI(use)
}

// viaAPI returns the flags that send a command through this machine's control plane. Without them, most connect directly.
func (m *machine) viaAPI() string {
	return "--api " + m.State().APIURL() + " --api-ca " + m.Dir.Path(home.CA) + " --token-file " + m.Dir.Path(home.Token)
}

func (m *machine) withAPI(use func(*apiclient.Client) error) error {
	state, err := m.Dir.Load()
	if err != nil {
		return err
	}
	ca, err := os.ReadFile(m.Dir.Path(home.CA))
	if err != nil {
		return err
	}
	api, err := apiclient.New(apiclient.Config{URL: state.APIURL(), TokenSource: apiclient.TokenFile(m.Dir.Path(home.Token)), CA: ca})
	if err != nil {
		return err
	}
	defer api.Close()
	return use(api)
}

func (r *region) status(ctx context.Context, name string) (status spec.ClusterStatus, err error) {
	err = r.withAPI(func(api *apiclient.Client) error {
		c, err := api.Clusters.Get(ctx, name)
		if err != nil {
			return err
		}
		return json.Unmarshal(c.Status, &status)
	})
	return status, err
}

// shopNodes returns the nodes of shop in the east.
func (w *world) shopNodes() (nodes []spec.NodeStatus) {
	w.await(healthCheck, "shop's nodes are listed", func(ctx context.Context) error {
		status, err := w.east.status(ctx, "shop")
		if err == nil {
			nodes = status.Shards[0].Nodes
		}
		return err
	})
	return nodes
}

// shopHosts returns the machines of the east that have a node of shop.
func (w *world) shopHosts() []*machine {
	nodes := w.shopNodes()
	return slices.DeleteFunc(slices.Clone(w.east.machines), func(m *machine) bool {
		return !slices.ContainsFunc(nodes, func(n spec.NodeStatus) bool { return n.Host == m.Name })
	})
}

// withClient connects to a cluster as an application does, with its published endpoint and CA.
func (w *world) withClient(ctx context.Context, r *region, name string, use func(redis.UniversalClient) error) error {
	status, err := r.status(ctx, name)
	if err != nil {
		return err
	}
	return w.connect(status, status.ClusterEndpoint, use)
}

func (w *world) connect(status spec.ClusterStatus, to spec.Endpoint, use func(redis.UniversalClient) error) error {
	var onConnect func(context.Context, *redis.Conn) error
	if status.Region != nil && status.Region.Role == spec.RoleStandby { // a former primary refuses other reads
		onConnect = func(ctx context.Context, c *redis.Conn) error { return c.ReadOnly(ctx).Err() }
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(status.CACertificate))
	client := redis.NewUniversalClient(&redis.UniversalOptions{
		Addrs:    []string{fmt.Sprint(to.Address, ":", to.Port)},
		Username: "shop", Password: w.password, TLSConfig: &tls.Config{RootCAs: roots},
		IsClusterMode: len(status.Shards) > 1, MaxRetries: -1, ContextTimeoutEnabled: true, OnConnect: onConnect,
	})
	defer client.Close()
	return use(client)
}

// send repeats an idempotent command until a cluster answers it.
func (w *world) send(r *region, name string, command ...any) (reply *redis.Cmd) {
	w.await(healthCheck, fmt.Sprintf("%s in %s answers %s", name, r.name, command[0]), func(ctx context.Context) error {
		return w.withClient(ctx, r, name, func(c redis.UniversalClient) error {
			reply = c.Do(ctx, command...)
			return reply.Err()
		})
	})
	return reply
}

// etcdFlags are for commands that do not find a server's etcd by themselves.
func (m *machine) etcdFlags() string {
	return fmt.Sprintf("--etcd %s --etcd-ca %s --etcd-cert %s --etcd-key %[3]s", m.State().Self.ClientURL(), m.Dir.Path(home.CA), m.Dir.Path(home.ControlCert))
}
