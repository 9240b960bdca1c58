package reconcile

import (
	"fmt"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/placement"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
)

// decider is one call of Decide.
type decider struct {
	in     Input
	engine string // that nodes are to run
	fleet  *placement.Fleet
	status spec.ClusterStatus

	clusterMode bool               // nodes are to run in it
	shards      []int              // the topology's members
	former      []int              // other shards that still have assignments
	assigned    map[int][]Assigned // the cluster's, by shard
	hosts       map[string]*Host
	nodes       map[string]*etcdfence.NodeInfo
	updated     map[int]bool // shards that have a primary, and no rolling change ahead
	steady      map[int]bool // shards whose nodes are all as asked

	shardLost   bool // etcd lacks a shard of a cluster that has served
	clearText   bool // a primary has a master key, and does not encrypt its log yet
	awaitsPorts bool // a new cluster cannot get an endpoint, so it has no address for clients

	preflights []Preflight
	reach      []string   // see Decision.Reach
	removed    []Assigned // see Decision.Removed

	actions []Action
	events  []Event
	blocked []string // why something does not go on
	pending []string // what is left to do
	refused string   // part of the spec that will not be carried out
	lacking string   // why no host can run the engine that is asked for; "" if one can
	failed  string   // why the cluster cannot be created
	stalled string   // why something does not go on until somebody does something about it
	again   time.Duration
	done    int // nodes as asked
	total   int // nodes asked for
}

// Decide says what to do next about a cluster.
func Decide(in Input) Decision {
	in.Policy = in.Policy.withDefaults()
	d := &decider{in: in, status: in.Cluster.Status, updated: map[int]bool{}, steady: map[int]bool{}}
	d.status.Resharding = nil
	d.takeStock()
	d.encrypt()
	switch {
	case !d.recordOrigin():
	case in.Cluster.Deleting != nil:
		d.delete()
	default:
		d.status.Applied = in.Applied
		d.run()
	}
	return d.decision()
}

// takeStock works out what is asked for, within what is possible, and what room
// there is.
func (d *decider) takeStock() {
	in := &d.in
	d.index()
	d.listShards()
	for _, a := range in.Assigned {
		if a.Cluster == in.Cluster.Name && newer(a.Engine, d.status.EngineVersion) {
			d.raiseFloor(a.Engine)
		}
	}
	d.observeUpgrade()
	d.rollBack()
	d.clusterMode = in.Cluster.clusterMode()
	d.chooseEngine(d.placementHosts())
	d.fleet = placement.NewFleet(d.placementHosts())
	for _, e := range in.Endpoints {
		d.fleet.Reserve(e.Ports()...)
	}
	for _, a := range in.Assigned {
		d.fleet.Take(a.Host, a.Assignment)
	}
	if d.status.ObservedVersion == 0 && d.status.Status == "" {
		d.status.Status = spec.Creating
	}
}

func (d *decider) placementHosts() (hosts []placement.Host) {
	for _, h := range d.in.Hosts {
		hosts = append(hosts, placement.Host{Host: h.Host, Usable: h.Alive})
	}
	return hosts
}

func (d *decider) run() {
	if d.blockOnUnmirrored() || !d.mirror() {
		return
	}
	if why := d.in.Trust.Problem; why != "" {
		d.stall("%s", why)
	}
	if d.lacking != "" {
		d.stall("%s", d.lacking)
		if d.engine == "" {
			return
		}
		d.pend("upgrade to engine %s once a host has it", d.in.Cluster.Spec.EngineVersion)
	}
	usable := d.initialize()
	if len(usable) == 0 || d.endpointFirst() {
		return
	}
	d.total = len(d.shards) * (1 + d.in.Cluster.Spec.NumReplicasPerShard)
	for _, n := range d.former {
		d.retire(n)
	}
	d.inTurn(usable)
	d.awaitEncryption(usable)
	d.endpoint()
	d.reshard()
	d.authority()
	if d.in.Layout.Topology != nil && d.in.Slots == nil {
		d.pend("reading the shards' slots, which needs every etcd cluster that has had one of its shards")
	}
	d.spreadPrimaries()
	if len(usable) == len(d.shards) && !d.in.Region.Following { // the mirror brings a standby's snapshots, and expires them
		d.snapshots()
	}
}

// initialize creates the shards of a new cluster, and returns those whose nodes can be managed now. A new cluster has
// none until all of its shards exist.
func (d *decider) initialize() (usable []int) {
	created, missing := d.in.Cluster.Status.ObservedVersion > 0, false
	for _, n := range d.shards {
		switch st, known := d.state(n); {
		case !known:
			d.block("shard %d cannot be read from etcd %s", n, d.in.Layout.etcd(n))
		case st.Initialized:
			usable = append(usable, n)
			d.adoptRecovered()
		case d.in.Region.Following:
			d.pend("waiting for shard %d from the primary region", n)
		case created:
			d.shardLost = true
			d.blockOnLost(n)
		default:
			missing = true
		}
	}
	c := &d.in.Cluster.Spec
	a := StartJob{Key: "initialize/0", Kind: InitializeShard, Shards: c.NumShards, Snapshot: c.SnapshotName, URIs: c.SnapshotURIs}
	switch {
	case missing, d.clusterMode && d.in.Jobs[a.Key].Running: // the topology may have been read before the job wrote it
		if !d.in.Jobs[a.Key].Running { // a running job is listed with its progress
			d.pend("%s", StartJob{Kind: a.Kind, Shards: a.Shards})
		}
		if j := d.job(a); j.Permanent {
			d.failed = j.Err
		}
		return nil
	case !created && len(usable) < len(d.shards):
		return nil
	}
	return usable
}

// job starts a job unless it runs, waits for its next try, or cannot succeed.
func (d *decider) job(a StartJob) Job {
	j := d.in.Jobs[a.Key]
	wait := j.RetryAt.Sub(d.in.Now)
	if j.Err != "" { // also during the next attempt, which in an outage takes longer than the pause before it
		d.block("%s: %s", a, j.Err)
	}
	switch {
	case j.Running && j.Progress != "":
		d.pend("%s: %s", a, j.Progress)
	case j.Running:
		d.pend("%s", a)
	case j.Permanent, j.Done:
	case wait > 0:
		d.wake(wait)
	default:
		d.act(a)
	}
	return j
}

func (d *decider) act(a Action) { d.actions = append(d.actions, a) }

func (d *decider) block(format string, args ...any) {
	d.blocked = append(d.blocked, fmt.Sprintf(format, args...))
}

// stall is block, for what does not pass by itself.
func (d *decider) stall(format string, args ...any) {
	d.block(format, args...)
	if d.stalled == "" {
		d.stalled = d.blocked[len(d.blocked)-1]
	}
}

func (d *decider) pend(format string, args ...any) {
	d.pending = append(d.pending, strings.TrimSpace(fmt.Sprintf(format, args...)))
}

// wake asks for another decision after some time.
func (d *decider) wake(after time.Duration) {
	if after > 0 && (d.again == 0 || after < d.again) {
		d.again = after
	}
}

// assign changes or makes an assignment and takes note of it. The status, which is
// written first, has the engine before any process can have written with it.
func (d *decider) assign(host string, a fleet.Assignment, issue bool, why string) {
	if !newer(d.status.EngineVersion, a.Engine) {
		d.raiseFloor(a.Engine)
	}
	a.Generation++
	issueEtcd := false
	switch {
	case a.Goal == fleet.Stop:
	case Assign{Why: why}.renews(): // adding or dropping the etcd user would restart the node
		issueEtcd = d.staleEtcd(a, d.in.host(host))
	case d.ownUser(a, host):
		issueEtcd = a.Etcd == nil || d.staleEtcd(a, d.in.host(host))
	default:
		a.Etcd = nil
	}
	d.fleet.Release(host, a.Node)
	d.fleet.Take(host, a)
	action := Assign{Host: host, Assignment: a, Issue: issue, IssueEtcd: issueEtcd, Why: why}
	if issue && a.ClusterMode {
		action.Seeds = d.seedAddresses()
	}
	if len(d.shards) > 1 && !action.renews() {
		d.status.SpreadingPrimaries = true
	}
	d.act(action)
}
