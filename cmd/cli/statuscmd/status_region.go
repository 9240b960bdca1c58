package statuscmd

import (
	"context"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
)

// regionReport is a cluster's part in a pair of regions.
type regionReport struct {
	Role       pairing.Role     `json:"role"`
	Phase      pairing.Phase    `json:"phase"`
	Generation uint64           `json:"generation"`
	Findings   fitness.Findings `json:"findings,omitempty"`
}

// mirrorReport is a mirror's status at the time of the command.
type mirrorReport struct {
	mirror.Status
	LagSeconds float64 `json:"lag_seconds"`
	Stopped    bool    `json:"stopped"`
}

// addRegion adds the region's role and the mirrors. It reads only etcd.
func (r *statusReport) addRegion(ctx context.Context, etcd clientv3.KV) error {
	ctx, cancel := context.WithTimeout(ctx, connect.ReachTimeout)
	defer cancel()
	record, _, err := pairstore.Published(ctx, etcd, r.Cluster)
	if err != nil {
		return err
	}
	if record.Role() != pairing.RoleNone {
		r.Region = &regionReport{Role: record.Role(), Phase: record.Phase, Generation: record.Generation}
		if r.Region.Findings, err = pairstore.Findings(ctx, etcd, r.Cluster); err != nil {
			return err
		}
	}
	all, err := mirror.Statuses(ctx, etcd, r.Cluster)
	for _, s := range all {
		r.Mirrors = append(r.Mirrors, mirrorReport{s, s.Lag(time.Now()).Seconds(), s.Silent(time.Now())})
	}
	return err
}

func (r *statusReport) regionRows(now time.Time) (rows [][2]string) {
	if g := r.Region; g != nil {
		text := string(g.Role)
		if text != string(g.Phase) {
			text += " (" + string(g.Phase) + ")"
		}
		rows = append(rows, [2]string{"region", fmt.Sprintf("%s, generation %d", text, g.Generation)})
		if why := g.Findings.Summary(fitness.Unfit); why != "" {
			rows = append(rows, [2]string{"standby", "unfit: " + why})
		}
	}
	for _, m := range r.Mirrors {
		rows = append(rows, [2]string{"mirror", describeMirror(m, now)})
		if m.Scrub != nil {
			rows = append(rows, describe.ScrubRows("", m.Scrub.Status, now)...)
		}
	}
	return rows
}

func describeMirror(m mirrorReport, now time.Time) string {
	text := "to " + m.Destination
	if m.Incoming {
		text = "from the primary region"
	}
	if m.AsOf.IsZero() {
		text += ", the first copy is incomplete"
	} else {
		text += ", lag " + output.Duration(m.Lag(now))
	}
	if m.Stopped {
		text += "; stopped or unreachable, last report " + output.Age(m.Reported, now)
	}
	if m.Error != "" {
		text += "; failing: " + m.Error
	}
	return text
}
