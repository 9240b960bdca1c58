package reconcile

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
)

// decision puts together what was decided: the cluster's status, and how far the
// operations are that wait for it.
func (d *decider) decision() Decision {
	c := &d.in.Cluster
	settled := d.settled()
	switch {
	case c.Deleting != nil:
	case d.recovering():
		d.status.Status = spec.Modifying
		d.pend("waiting until the cluster serves again")
	case settled:
		d.status.ObservedVersion, d.status.Status = c.Version, spec.Available
		if d.snapshotRuns() {
			d.status.Status = spec.Snapshotting
		}
	case d.failed != "" && c.Status.ObservedVersion == 0:
		d.status.Status = spec.CreateFailed
		others := slices.DeleteFunc(d.blocked, func(why string) bool { return strings.HasSuffix(why, d.failed) })
		d.blocked = append([]string{d.failed}, others...)
	case c.Status.ObservedVersion == 0:
		d.status.Status = spec.Creating
	case c.Status.ObservedVersion == c.Version && !d.clearText:
		// All that was asked for was done; what is pending mends or renews it. A former standby is the exception:
		// it has carried out the addition of a key without having to encrypt anything.
		d.status.Status = spec.Available
	default:
		d.status.Status = spec.Modifying
	}
	reasons := slices.Clone(d.blocked)
	if d.refused != "" {
		reasons = append([]string{d.refused}, reasons...)
	}
	d.status.Reason = strings.Join(abridge(slices.Compact(reasons), mostReasons), "; ")
	d.status.PendingChanges = abridge(d.pending, mostPending)
	d.describe()
	d.describeRegion()
	if r := d.status.Reason; r != "" && r != c.Status.Reason {
		d.events = append(d.events, Event{Warning: true, Reason: "Blocked", Message: r})
	}
	if s := d.status.Status; s != c.Status.Status {
		d.events = append(d.events, Event{Reason: "Status", Message: fmt.Sprintf("cluster %s is %s", c.Name, s)})
	}
	ops := d.operations(settled) // may add actions
	d.adoptData(ops)
	return Decision{Status: d.status, Actions: d.actions, Preflights: d.preflights, Reach: d.reach, Removed: d.removed, Operations: ops, Events: d.events, Again: d.again, Stalled: d.stalled != ""}
}

func (d *decider) snapshotRuns() bool {
	return slices.ContainsFunc(d.in.Snapshots, func(s Snapshot) bool { return s.Status.Status == spec.Creating })
}

// settled reports whether the cluster is all that is asked for.
func (d *decider) settled() bool {
	return d.in.Cluster.Deleting == nil && d.total > 0 && d.done == d.total && len(d.pending) == 0
}

// operations are those that changed, but for the end of a deletion, which is the
// cluster's: the newest spec counts for all that came before.
func (d *decider) operations(settled bool) []Operation {
	var out []Operation
	for _, o := range d.in.Operations {
		before := o
		switch {
		case o.Kind == "delete" && d.in.Cluster.Spec.Protected() && o.Version <= d.in.Cluster.Version:
			o.State, o.Text = OpFailed, "the cluster has deletion protection, which the control plane that accepted this request is too old to know"
		case o.Kind == "delete" && d.in.Cluster.Deleting == nil: // it was requested after this pass had read the cluster
		case o.Kind == "delete" && d.stalled != "":
			o.State, o.Text = OpFailed, d.stalled
		case o.Kind == "delete": // ends with the cluster
			o.State, o.Text = OpRunning, d.progress()
		case d.in.Cluster.Deleting != nil:
			o.State, o.Text = OpFailed, "the cluster is being deleted"
		case o.Kind == opFailover:
			o = d.failover(o)
		case d.refused != "" && o.Version == d.in.Cluster.Version:
			o.State, o.Text = OpFailed, d.refused
		case d.status.Status == spec.CreateFailed:
			o.State, o.Text = OpFailed, d.failed
		case settled && o.Version <= d.in.Cluster.Version:
			o.State, o.Text, o.Done, o.Total = OpDone, "", d.total, d.total
		case d.stalledFor() >= d.in.Policy.StallGrace:
			o.State, o.Text = OpFailed, d.stalled+"; the change is applied once that is resolved"
		default:
			o.State, o.Text, o.Done, o.Total = OpRunning, d.progress(), d.done, d.total
			if r := d.status.Resharding; r != nil {
				o.Done, o.Total = r.SlotsMoved, r.SlotsTotal
			}
		}
		if !o.same(before) {
			out = append(out, o)
		}
	}
	return out
}

// stalledFor is how long the cluster has been held up by what does not pass by itself.
func (d *decider) stalledFor() time.Duration {
	if d.stalled == "" || d.in.Stalled.IsZero() {
		return 0
	}
	return d.in.Now.Sub(d.in.Stalled)
}

// progress is what is being done, or why it is not.
func (d *decider) progress() string {
	if len(d.blocked) > 0 {
		return strings.Join(abridge(slices.Compact(slices.Clone(d.blocked)), mostReasons), "; ")
	}
	return strings.Join(abridge(d.pending, mostInProgress), "; ")
}

// Bounds of lists that would otherwise grow with the number of shards.
const (
	mostReasons    = 10
	mostPending    = 50
	mostInProgress = 3
)

func abridge(list []string, most int) []string {
	if len(list) <= most {
		return list
	}
	return append(list[:most:most], fmt.Sprintf("and %d more", len(list)-most))
}

// describe fills in what the status says of shards and nodes.
func (d *decider) describe() {
	oldest := ""
	d.status.ParameterGroupStatus = spec.InSync
	d.status.CACertificate = ""
	for i := range d.status.Shards {
		sh := &d.status.Shards[i]
		d.describeShard(sh)
		was := sh.Nodes
		sh.Nodes, sh.NumNodes = nil, 0
		for _, m := range d.members(sh.Number()) {
			if m.TLS != nil {
				d.status.CACertificate = m.TLS.CA
			}
			if m.stopped() || m.lost() {
				continue
			}
			n := d.describeNode(m)
			for _, w := range was {
				if w.Name == n.Name {
					n.CreateTime = w.CreateTime
				}
			}
			if n.CreateTime.IsZero() {
				n.CreateTime = d.in.Now
			}
			sh.Nodes = append(sh.Nodes, n)
			if m.Goal == fleet.Run {
				sh.NumNodes++
				if !maps.Equal(m.Parameters, d.atStart(m.Memory)) || !m.current() {
					d.status.ParameterGroupStatus = spec.Applying
				}
			}
			if n.Engine != "" && (oldest == "" || spec.CompareEngines(n.Engine, oldest) < 0) {
				oldest = n.Engine
			}
		}
	}
	if a := d.in.Trust.Authority; a != nil {
		d.status.CACertificate = cmp.Or(a.Bundle, d.in.Cluster.Status.CACertificate)
	}
	d.describeEndpoint()
	if oldest != "" {
		d.status.EnginePatchVersion = oldest
	}
}

func (d *decider) describeNode(m *member) spec.NodeStatus {
	n := spec.NodeStatus{Name: m.Node, AvailabilityZone: m.az, Host: m.Host, State: "assigned"}
	if m.host != nil {
		n.Endpoint = spec.Endpoint{Address: m.host.Address, Port: m.Port}
	}
	if m.Status != nil {
		n.State, n.Engine = string(m.Status.State), m.Status.Engine
	}
	n.Role = m.role()
	switch {
	case m.Goal == fleet.Stop:
		n.State = "stopping"
	case !m.alive():
		n.State = "host-gone"
	}
	return n
}

func endpointOf(l *etcdfence.Leader) (spec.Endpoint, bool) {
	host, port, err := net.SplitHostPort(l.Address)
	if err != nil {
		return spec.Endpoint{}, false
	}
	p, err := strconv.Atoi(port)
	return spec.Endpoint{Address: host, Port: p}, err == nil
}
