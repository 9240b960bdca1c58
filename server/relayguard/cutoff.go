package relayguard

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/health/probe"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
)

const (
	// closeAfter is how long every probe through a relay must have failed.
	closeAfter = 10 * time.Second
	// closeChecks is how many checks in a row need a witness. At the end of an outage of all machines, one is the first
	// to succeed, and the others need up to five seconds for their next probe.
	closeChecks = 7
	// reopenChecks is how many checks in a row must lack a witness, so that one late answer opens no port.
	reopenChecks = 3
	// maxAge is the age at which a result is overdue.
	maxAge = probe.Every * 3 / 2
)

// cutOff is the verdict on one cluster's port. The zero value is that of a port that works.
type cutOff struct {
	witnessed, alone int    // checks in a row in which another machine's relay reached the primary, or none did
	primary          string // the one that was reached
	evidence         string // why the port is to be closed; "" if it is not
}

// suspects reports whether a probe through the machine's own relay calls for a comparison with the others.
func (c cutOff) suspects(own probe.Result) bool {
	refused := c.evidence != "" && own.Outcome == insight.Down // a probe can meet the port just as it closes
	return own.Age < maxAge && (own.Outcome == insight.Unreachable || own.Outcome == insight.NoPrimary || refused)
}

// reached reports whether a probe got to the primary, even if that refuses writes or clients.
func reached(r probe.Result) bool {
	o := r.Outcome
	return r.Age < maxAge && o != "" && o != insight.Unknown && o != insight.NoPrimary && !o.OnTheWay()
}

// followedBy takes the latest probes through the machine's own relay and through the others, by machine.
func (c cutOff) followedBy(own probe.Result, others map[string]probe.Result) cutOff {
	if !c.suspects(own) {
		return cutOff{}
	}
	witness := ""
	for _, name := range slices.Sorted(maps.Keys(others)) {
		if r := others[name]; reached(r) && (witness == "" || r.Age < others[witness].Age) {
			witness = name
		}
	}
	if witness == "" {
		if c.alone+1 >= reopenChecks {
			return cutOff{}
		}
		return cutOff{alone: c.alone + 1, evidence: c.evidence}
	}
	if now := others[witness].Node; now != c.primary { // this relay's failures may all be about the former one
		c.primary, c.witnessed = now, 0
	}
	c.witnessed, c.alone = c.witnessed+1, 0
	// A success from before the failure began does not say whose fault that is.
	if r := others[witness]; own.For >= closeAfter && c.witnessed >= closeChecks && r.Age+r.Took < own.Age+own.For {
		c.evidence = fmt.Sprintf("it has not reached the primary for %v, while the relay on %s does", own.For.Round(time.Second), witness)
	}
	return c
}

// Ports are the verdicts on one relay's ports, by cluster. The zero value is that of a relay that works.
type Ports map[string]cutOff

// FollowedBy returns the verdicts after one more check, and the clusters whose port is to be closed. It calls reports,
// for the probes of the other machines by name, only while one of its own fails.
func (p Ports) FollowedBy(own *probe.Report, reports func() map[string]*probe.Report) (ports Ports, cut []string) {
	ports = Ports{}
	for name, c := range own.Clusters {
		if !p[name].suspects(c.Endpoint) {
			continue
		}
		others := map[string]probe.Result{}
		for machine, r := range reports() {
			others[machine] = r.Clusters[name].Endpoint
		}
		if ports[name] = p[name].followedBy(c.Endpoint, others); ports[name].evidence != "" {
			cut = append(cut, name)
		}
	}
	return ports, cut
}
