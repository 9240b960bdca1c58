package managed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/printable"
)

// ShowRegion prints the cluster's role in its pair.
func (c Call) ShowRegion() error {
	now, err := c.client.Clusters.Region(c.cmd.Context(), c.cluster)
	if err != nil {
		return err
	}
	return printRegion(c.cmd.OutOrStdout(), now, *c.login.JSON)
}

// Switchover exchanges the regions' roles. Here and below, generation 0 means the current one.
// A timeout of 0 means the default.
func (c Call) Switchover(generation uint64, timeout time.Duration, allowClientChanges bool) error {
	change := regionChange{send: (*apiclient.Clusters).Switchover, changesRole: true}
	change.body.AllowClientChanges = allowClientChanges
	if timeout > 0 {
		change.body.Timeout = timeout.String()
	}
	return ExplainInterruptedSwitchover(c.cmd.Context(), c.changeRegion(change, generation))
}

// ExplainInterruptedSwitchover replaces the error of a switchover whose command was interrupted.
func ExplainInterruptedSwitchover(ctx context.Context, err error) error {
	if err == nil || ctx.Err() == nil {
		return err
	}
	return errors.New("interrupted. Once requested, a switchover continues until it completes or times out, and writes may pause meanwhile.\n" +
		"`redoubt standby status` shows its state, and `redoubt switchover --cancel` ends it unless it is decided.\n" +
		"Check the roles before you repeat this command, or it may switch back")
}

// CancelSwitchover cancels a switchover that is not decided.
func (c Call) CancelSwitchover(generation uint64) error {
	return c.changeRegion(regionChange{send: (*apiclient.Clusters).CancelSwitchover}, generation)
}

// regionChange is one request, after which a command waits until the pair has settled.
type regionChange struct {
	send        func(*apiclient.Clusters, context.Context, string, wire.ChangeRegion) (*wire.RegionPair, error)
	changesRole bool
	body        wire.ChangeRegion
}

func (c Call) changeRegion(r regionChange, generation uint64) error {
	was, err := c.client.Clusters.Region(c.cmd.Context(), c.cluster)
	if err != nil {
		return err
	}
	if was.Generation == 0 {
		return fmt.Errorf("cluster %s has no standby: create one in the other region with `redoubt standby create`", c.cluster)
	}
	r.body.Generation = cmp.Or(generation, was.Generation)
	if _, err := r.send(c.client.Clusters, c.cmd.Context(), c.cluster, r.body); err != nil {
		return err
	}
	if r.changesRole {
		c.warn(was.AllFindings())
	}
	now, err := c.awaitRegion(func(p *wire.RegionPair) bool {
		// A standby cannot tell a cancelled switchover from a running one without the other bucket.
		unsure := r.changesRole && p.Generation == was.Generation && p.Role == spec.RoleStandby && p.PeerProblem != ""
		return p.Settled && !unsure
	})
	if err != nil {
		return err
	}
	if r.changesRole && now.Generation == was.Generation && !was.Decided {
		return errors.New("the switchover was cancelled, and the roles are unchanged: " + cmp.Or(now.Cancelled, "the primary region shows why"))
	}
	if r.changesRole {
		now.Findings = nil // the regions have yet to report in their new roles
	}
	return printRegion(c.cmd.OutOrStdout(), now, *c.login.JSON)
}

// Promotion holds the flags of a promotion.
type Promotion struct{ AllowDataLoss, AllowKeyLoss, DryRun, Yes bool }

// Promote makes the standby the primary.
func (c Call) Promote(o Promotion, generation uint64) error {
	preview, err := c.client.Clusters.PreviewPromotion(c.cmd.Context(), c.cluster)
	if err != nil {
		return err
	}
	c.warn(preview.Findings)
	if o.DryRun {
		return printPreview(c.cmd.OutOrStdout(), preview, *c.login.JSON)
	}
	if err := printPreview(c.cmd.ErrOrStderr(), preview, false); err != nil {
		return err
	}
	if !o.AllowDataLoss {
		return usage.Errorf(c.cmd, "a promotion loses all later writes: add --allow-data-loss, or use a switchover")
	}
	if !o.Yes {
		if err := output.Confirm(c.cmd.Context(), c.cmd, "Promote this region, and lose all later writes?"); err != nil {
			return err
		}
	}
	if _, err := c.client.Clusters.Promote(c.cmd.Context(), c.cluster, wire.Promote{Generation: cmp.Or(generation, preview.Generation), AllowDataLoss: true, AllowKeyLoss: o.AllowKeyLoss}); err != nil {
		return err
	}
	now, err := c.awaitRegion(func(p *wire.RegionPair) bool { return p.Role == spec.RolePrimary })
	if err != nil {
		return err
	}
	return printRegion(c.cmd.OutOrStdout(), now, *c.login.JSON)
}

func (c Call) awaitRegion(done func(*wire.RegionPair) bool) (*wire.RegionPair, error) {
	ctx, cancel := context.WithTimeoutCause(c.cmd.Context(), c.waiter.Timeout, fmt.Errorf("timed out after %v", c.waiter.Timeout))
	defer cancel()
	progress := output.NewProgress(c.cmd.ErrOrStderr(), "waiting")
	defer progress.Done()
	return c.client.Clusters.WaitRegion(ctx, c.cluster, func(p *wire.RegionPair) bool {
		progress.Set("%s", printable.Line(cmp.Or(p.Activity, p.Phase)))
		return done(p)
	})
}

func printRegion(w io.Writer, p *wire.RegionPair, asJSON bool) error {
	if asJSON {
		return output.JSON(w, p)
	}
	lag := "unknown"
	if p.LagSeconds != nil {
		lag = fmt.Sprintf("%.1f s", *p.LagSeconds)
	}
	rows := [][2]string{
		{"role", p.Role}, {"generation", strconv.FormatUint(p.Generation, 10)}, {"phase", p.Phase}, {"activity", p.Activity}, {"cancelled", p.Cancelled},
		{"lag", lag}, {"problem", p.Problem}, {"other region", cmp.Or(p.PeerProblem, p.PeerPhase)},
	}
	for _, f := range p.AllFindings() {
		rows = append(rows, [2]string{"fitness", f.Severity + ": " + f.Message})
	}
	return output.Details(w, rows)
}

// warn prints the findings about a standby, unless the output is JSON.
func (c Call) warn(found []wire.StandbyFinding) {
	if *c.login.JSON {
		return
	}
	for _, f := range found {
		c.cmd.PrintErrln("Warning:", printable.Line(f.Message))
	}
}

func printPreview(w io.Writer, p *wire.PromotionPreview, asJSON bool) error {
	if asJSON {
		return output.JSON(w, p)
	}
	if !p.CompleteUntil.IsZero() {
		fmt.Fprintf(w, "This region has all writes until %s. The primary region last reported at %s.\n\n", output.Time(p.CompleteUntil), output.Time(p.Heartbeat))
	}
	rows := [][]string{{"SHARD", "LAST ENTRY", "WRITTEN"}}
	for _, s := range p.Shards {
		rows = append(rows, []string{strconv.Itoa(s.Shard), strconv.FormatUint(s.Seq, 10), output.Time(s.Time)})
	}
	return output.Table(w, rows)
}
